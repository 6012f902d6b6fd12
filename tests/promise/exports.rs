//! Finds the types that crates export, by following `pub mod` and `pub use` through their source code.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use quote::ToTokens;
use syn::{Attribute, Item, Type, UseTree, Visibility};

use crate::macros;

/// The path of a module or an item, from the name of its crate on.
type Name = Vec<String>;

const GLOB: &str = "*";

enum Kind {
    /// The items of an inline module.
    Module(Option<Vec<Item>>),
    Type {
        is_exhaustive: bool,
    },
    /// A `use`, or a type alias, with the path as it is written.
    Import(Name),
    /// A function, a constant or a trait.
    Other,
}

struct Member {
    name: String,
    is_public: bool,
    kind: Kind,
}

/// What a path names.
enum Target {
    Module {
        name: Name,
        is_public: bool,
    },
    Exhaustive(Name),
    /// Any other item, or one of another project.
    Other,
}

/// Library crates, whose modules are read when they are needed.
pub(crate) struct Crates {
    roots: BTreeMap<String, PathBuf>,
    modules: RefCell<BTreeMap<Name, Rc<Vec<Member>>>>,
}

impl Crates {
    /// Takes the root file of each crate by its name.
    pub(crate) fn new(roots: BTreeMap<String, PathBuf>) -> Self {
        Self { roots, modules: RefCell::default() }
    }

    fn members(&self, module: &[String]) -> Rc<Vec<Member>> {
        if let Some(members) = self.modules.borrow().get(module) {
            return members.clone();
        }
        let folder = self.roots[&module[0]].parent().expect("a folder");
        let members = self.items(module, folder).into_iter().flat_map(|item| members_of(item, folder));
        let members = Rc::new(Vec::from_iter(members));
        self.modules.borrow_mut().insert(module.to_owned(), members.clone());
        members
    }

    fn items(&self, module: &[String], folder: &Path) -> Vec<Item> {
        let (name, parent) = module.split_last().expect("a name");
        if parent.is_empty() {
            return parse(&self.roots[name]);
        }
        let inline = self.members(parent).iter().find_map(|member| match &member.kind {
            Kind::Module(items) if member.name == *name => items.clone(),
            _ => None,
        });
        inline.unwrap_or_else(|| {
            let path = folder.join(module[1..].join("/"));
            let file = path.with_extension("rs");
            parse(&if file.exists() { file } else { path.join("mod.rs") })
        })
    }

    fn resolve(&self, from: &[String], path: &[String]) -> Target {
        let module = |name: &[String]| Target::Module { name: name.to_owned(), is_public: true };
        let mut target = match path[0].as_str() {
            "crate" => module(&from[..1]),
            "self" => module(from),
            "super" => module(&from[..from.len() - 1]),
            name => self.look_up(from, name, false).unwrap_or_else(|| {
                if self.roots.contains_key(name) { module(&path[..1]) } else { Target::Other }
            }),
        };
        for (index, segment) in path.iter().enumerate().skip(1) {
            let Target::Module { name, .. } = &target else { return Target::Other };
            target = match segment.as_str() {
                "self" => continue,
                "super" => module(&name[..name.len() - 1]),
                _ => self
                    .look_up(name, segment, index == path.len() - 1)
                    .unwrap_or_else(|| panic!("this test cannot find {segment} in {}", name.join("::"))),
            };
        }
        target
    }

    /// A module or a type comes before a function of the same name, but the end of a path names a public item if there is one.
    fn look_up(&self, module: &[String], name: &str, is_end: bool) -> Option<Target> {
        let members = self.members(module);
        let named = members.iter().filter(|member| member.name == name);
        let member = named.min_by_key(|member| {
            let rank = match member.kind {
                Kind::Module(_) | Kind::Type { .. } => 0,
                Kind::Import(_) => 1,
                Kind::Other => 2,
            };
            (is_end && !member.is_public, rank)
        })?;
        let is_crate = !is_end && matches!(&member.kind, Kind::Import(path) if path[0] == name);
        (!is_crate).then(|| self.target_of(module, member))
    }

    fn target_of(&self, module: &[String], member: &Member) -> Target {
        let name = [module, std::slice::from_ref(&member.name)].concat();
        match &member.kind {
            Kind::Module(_) => Target::Module { name, is_public: member.is_public },
            Kind::Type { is_exhaustive: true } => Target::Exhaustive(name),
            Kind::Import(path) => self.resolve(module, path),
            Kind::Type { .. } | Kind::Other => Target::Other,
        }
    }
}

#[derive(Default)]
pub(crate) struct Exports {
    /// For each exhaustive type, the paths under which programs can name it.
    pub(crate) exhaustive: BTreeMap<Name, BTreeSet<String>>,
    /// The re-exports of whole modules.
    pub(crate) whole: Vec<String>,
}

impl Exports {
    pub(crate) fn of(crates: &Crates, names: &[&str]) -> Self {
        let mut exports = Self::default();
        for name in names {
            exports.add(crates, &[(*name).to_owned()]);
        }
        exports
    }

    fn add(&mut self, crates: &Crates, module: &[String]) {
        let here = module.join("::");
        for member in crates.members(module).iter().filter(|member| member.is_public) {
            let target = (member.name != GLOB).then(|| crates.target_of(module, member));
            match (&member.kind, target) {
                (Kind::Import(path), None | Some(Target::Module { is_public: true, .. })) => {
                    self.whole.push(format!("{} in {here}", path.join("::")));
                }
                (Kind::Module(_), Some(Target::Module { name, .. })) => self.add(crates, &name),
                (_, Some(Target::Exhaustive(name))) => {
                    self.exhaustive.entry(name).or_default().insert(format!("{here}::{}", member.name));
                }
                _ => {}
            }
        }
    }
}

fn parse(file: &Path) -> Vec<Item> {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display())).items
}

fn has(attributes: &[Attribute], text: &str) -> bool {
    attributes.iter().any(|attribute| attribute.meta.to_token_stream().to_string().replace(' ', "") == text)
}

fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

/// The names that an item brings into its module. `folder` has the source code of its crate.
fn members_of(item: Item, folder: &Path) -> Vec<Member> {
    let is_closed = |attributes: &[Attribute]| !has(attributes, "non_exhaustive");
    let (kind, attributes, visibility, name) = match item {
        Item::Mod(item) => {
            (Kind::Module(item.content.map(|(_, items)| items)), item.attrs, item.vis, item.ident)
        }
        Item::Enum(item) => {
            (Kind::Type { is_exhaustive: is_closed(&item.attrs) }, item.attrs, item.vis, item.ident)
        }
        Item::Struct(item) => {
            let is_exhaustive =
                is_closed(&item.attrs) && item.fields.iter().all(|field| is_public(&field.vis));
            (Kind::Type { is_exhaustive }, item.attrs, item.vis, item.ident)
        }
        Item::Type(item) => (aliased(&item.ty), item.attrs, item.vis, item.ident),
        Item::Fn(item) => (Kind::Other, item.attrs, item.vis, item.sig.ident),
        Item::Const(item) => (Kind::Other, item.attrs, item.vis, item.ident),
        Item::Static(item) => (Kind::Other, item.attrs, item.vis, item.ident),
        Item::Trait(item) => (Kind::Other, item.attrs, item.vis, item.ident),
        Item::ExternCrate(item) if is_public(&item.vis) => {
            (Kind::Import(vec![item.ident.to_string()]), item.attrs, item.vis, item.ident)
        }
        Item::Use(item) if !has(&item.attrs, "cfg(test)") => {
            let member =
                |(name, path)| Member { name, is_public: is_public(&item.vis), kind: Kind::Import(path) };
            return imports(&item.tree, &[]).into_iter().map(member).collect();
        }
        Item::Macro(item) if item.ident.is_none() => {
            let types = macros::public_types(&item.mac, folder).into_iter();
            let types = types.map(|(name, is_exhaustive)| (name, Kind::Type { is_exhaustive }));
            let values = macros::public_values(&item.mac, folder).into_iter().map(|name| (name, Kind::Other));
            return types.chain(values).map(|(name, kind)| Member { name, is_public: true, kind }).collect();
        }
        _ => return Vec::new(),
    };
    let member = Member { name: name.to_string(), is_public: is_public(&visibility), kind };
    Vec::from_iter((!has(&attributes, "cfg(test)")).then_some(member))
}

fn aliased(aliased: &Type) -> Kind {
    let Type::Path(aliased) = aliased else { return Kind::Other };
    Kind::Import(aliased.path.segments.iter().map(|segment| segment.ident.to_string()).collect())
}

/// The names that a `use` brings in, each with its path.
fn imports(tree: &UseTree, before: &[String]) -> Vec<(String, Name)> {
    let with = |last: String| [before, &[last]].concat();
    match tree {
        UseTree::Path(path) => imports(&path.tree, &with(path.ident.to_string())),
        UseTree::Group(group) => group.items.iter().flat_map(|tree| imports(tree, before)).collect(),
        UseTree::Name(name) if name.ident == "self" => {
            vec![(before[before.len() - 1].clone(), before.to_owned())]
        }
        UseTree::Name(name) => vec![(name.ident.to_string(), with(name.ident.to_string()))],
        UseTree::Rename(renamed) => vec![(renamed.rename.to_string(), with(renamed.ident.to_string()))],
        UseTree::Glob(_) => vec![(GLOB.to_owned(), with(GLOB.to_owned()))],
    }
}
