//! Modules of a crate use each other in one direction: a module can be read without those that use it. A module and those
//! within it are one.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use syn::{Item, Meta, UseTree};

/// A module's path within its crate, from the outermost on.
type Name = Vec<String>;

/// A module as it is written: without what only tests see.
#[derive(Default)]
struct Module {
    /// What `use` brings in, by the name it has here.
    imports: BTreeMap<String, Vec<String>>,
    /// Paths that stand elsewhere.
    paths: BTreeSet<Vec<String>>,
}

/// All modules of one crate.
struct Crate {
    modules: BTreeMap<Name, Module>,
}

impl Crate {
    fn read(root: &Path) -> Self {
        let mut modules = BTreeMap::new();
        read_file(root, root.parent().expect("a folder").to_owned(), vec![], &mut modules);
        Self { modules }
    }

    /// The module that defines what a path names, where that is of this crate.
    fn definer(&self, from: &[String], path: &[String], depth: usize) -> Option<Name> {
        let (first, rest) = path.split_first()?;
        if depth == 0 {
            return None;
        }
        match first.as_str() {
            "crate" => self.descend(vec![], rest, depth),
            "self" => self.descend(from.to_owned(), rest, depth),
            "super" => self.descend(from.split_last()?.1.to_owned(), rest, depth),
            name => {
                let module = self.modules.get(from)?;
                let is_known = module.imports.contains_key(name) || self.is_module(from, name);
                is_known.then(|| self.descend(from.to_owned(), path, depth))?
            }
        }
    }

    fn is_module(&self, parent: &[String], name: &str) -> bool {
        let mut child = parent.to_owned();
        child.push(name.to_owned());
        self.modules.contains_key(&child)
    }

    fn descend(&self, mut at: Name, path: &[String], depth: usize) -> Option<Name> {
        for (index, name) in path.iter().enumerate() {
            if name == "super" {
                at.pop()?;
            } else if self.is_module(&at, name) {
                at.push(name.clone());
            } else if let Some(import) = self.modules.get(&at)?.imports.get(name) {
                let path: Vec<String> = import.iter().chain(&path[index + 1..]).cloned().collect();
                // What comes from another crate is not ours.
                return self.definer(&at, &path, depth - 1);
            } else {
                break;
            }
        }
        Some(at)
    }

    /// By module those that it uses, apart from modules around it and within it.
    fn uses(&self) -> BTreeMap<Name, BTreeSet<Name>> {
        let mut uses = BTreeMap::new();
        for (name, module) in &self.modules {
            let paths = module.imports.values().chain(&module.paths);
            let definers = paths.filter_map(|path| self.definer(name, path, 8));
            let others = definers.filter(|other| !other.starts_with(name) && !name.starts_with(other));
            uses.insert(name.clone(), others.collect::<BTreeSet<Name>>());
        }
        uses
    }

    /// Groups of modules in one folder of which none can be read without the others.
    fn circles(&self) -> Vec<BTreeSet<String>> {
        let mut siblings: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (user, used) in self.uses() {
            for other in used {
                let common = user.iter().zip(&other).take_while(|(one, two)| one == two).count();
                siblings.entry(user[..=common].join("::")).or_default().insert(other[..=common].join("::"));
            }
        }
        let reached: BTreeMap<&String, BTreeSet<&String>> =
            siblings.keys().map(|name| (name, reachable(&siblings, name))).collect();
        let mut circles = BTreeSet::new();
        for (name, others) in &reached {
            let back =
                others.iter().filter(|other| reached.get(*other).is_some_and(|them| them.contains(name)));
            let circle: BTreeSet<String> = back.map(|other| (*other).clone()).collect();
            if !circle.is_empty() {
                circles.insert(circle);
            }
        }
        circles.into_iter().collect()
    }
}

fn reachable<'a>(uses: &'a BTreeMap<String, BTreeSet<String>>, from: &String) -> BTreeSet<&'a String> {
    let mut found = BTreeSet::new();
    let mut left: Vec<&String> = uses[from].iter().collect();
    while let Some(name) = left.pop() {
        if found.insert(name) {
            left.extend(uses.get(name).into_iter().flatten());
        }
    }
    found
}

/// Reads a file's module and those within it, whose files lie in `folder`.
fn read_file(file: &Path, folder: PathBuf, name: Name, modules: &mut BTreeMap<Name, Module>) {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    let parsed = syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    read_items(parsed.items, &folder, name, modules);
}

fn read_items(items: Vec<Item>, folder: &Path, name: Name, modules: &mut BTreeMap<Name, Module>) {
    let mut module = Module::default();
    for item in items {
        match item {
            Item::Mod(inner) if is_for_tests(&inner.attrs) => {}
            Item::Use(import) => add_imports(&import.tree, vec![], &mut module),
            Item::Mod(inner) => {
                let inner_name = inner.ident.to_string();
                let inside = folder.join(&inner_name);
                let mut path = name.clone();
                path.push(inner_name.clone());
                if let Some((_, items)) = inner.content {
                    read_items(items, &inside, path, modules);
                    continue;
                }
                let beside = folder.join(format!("{inner_name}.rs"));
                let file = if beside.exists() { beside } else { inside.join("mod.rs") };
                read_file(&file, inside, path, modules);
            }
            other => add_paths(other.to_token_stream(), &mut module.paths),
        }
    }
    modules.insert(name, module);
}

fn is_for_tests(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) => list.path.is_ident("cfg") && list.tokens.to_string() == "test",
        _ => false,
    })
}

fn add_imports(tree: &UseTree, mut path: Vec<String>, module: &mut Module) {
    match tree {
        UseTree::Path(part) => {
            path.push(part.ident.to_string());
            add_imports(&part.tree, path, module);
        }
        UseTree::Group(group) => {
            group.items.iter().for_each(|tree| add_imports(tree, path.clone(), module));
        }
        UseTree::Glob(_) => {
            module.paths.insert(path);
        }
        UseTree::Name(name) if name.ident == "self" => {
            module.imports.insert(path.last().expect("a path").clone(), path);
        }
        UseTree::Name(name) => {
            path.push(name.ident.to_string());
            module.imports.insert(name.ident.to_string(), path);
        }
        UseTree::Rename(name) => {
            path.push(name.ident.to_string());
            module.imports.insert(name.rename.to_string(), path);
        }
    }
}

/// Everything that looks like a path of two words or more, in macros too.
fn add_paths(tokens: TokenStream, paths: &mut BTreeSet<Vec<String>>) {
    let mut path: Vec<String> = vec![];
    let mut colons = 0;
    let mut keep = |path: &mut Vec<String>| {
        let path = std::mem::take(path);
        if path.len() > 1 {
            paths.insert(path);
        }
    };
    let mut groups = vec![];
    for token in tokens {
        match token {
            TokenTree::Ident(word) => {
                if colons != 2 {
                    keep(&mut path);
                }
                path.push(word.to_string());
                colons = 0;
            }
            TokenTree::Punct(mark) if mark.as_char() == ':' => colons += 1,
            other => {
                keep(&mut path);
                colons = 0;
                if let TokenTree::Group(group) = other {
                    groups.push(group.stream());
                }
            }
        }
    }
    keep(&mut path);
    groups.into_iter().for_each(|group| add_paths(group, paths));
}

#[test]
fn modules_use_each_other_in_one_direction() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut wrong = String::new();
    for folder in
        ["kafka/client", "broker/node", "replicator/flow", "replicator/operations", "replicator/daemon"]
    {
        for circle in Crate::read(&root.join(folder).join("src/lib.rs")).circles() {
            let names: Vec<String> = circle.into_iter().collect();
            wrong.push_str(&format!("{folder}: {}\n", names.join(", ")));
        }
    }
    assert!(wrong.is_empty(), "modules that can't be read without each other:\n{wrong}");
}
