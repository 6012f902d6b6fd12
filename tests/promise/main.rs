//! Keeps the promise to Rust programs from growing in ways that cannot be taken back; CONTRIBUTING.md has the rules.
//! `tests/released/crates` checks that the promise is kept.

mod exports;
mod macros;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use cargo_metadata::MetadataCommand;

use exports::{Crates, Exports};

const PROMISED: [&str; 4] = ["strait_wire", "strait_client", "strait_broker", "strait_replicator"];
/// The exhaustive types of version 0.3.0, according to rustdoc. No later version adds one.
const RELEASED: &str = include_str!("../released/crates/v0_3_0/exhaustive.txt");

fn libraries() -> Crates {
    let packages = MetadataCommand::new().no_deps().exec().expect("cargo metadata").packages;
    let targets = packages.into_iter().flat_map(|package| package.targets).filter(|target| target.is_lib());
    Crates::new(targets.map(|target| (target.name, target.src_path.into())).collect())
}

#[test]
fn the_promised_crates_export_no_new_exhaustive_type_and_no_whole_module() {
    let exports = Exports::of(&libraries(), &PROMISED);
    let released: BTreeSet<&str> = RELEASED.lines().collect();
    let is_new = |paths: &&BTreeSet<String>| !paths.iter().any(|path| released.contains(path.as_str()));
    let new: Vec<_> = exports.exhaustive.values().filter(is_new).collect();
    assert!(new.is_empty(), "add #[non_exhaustive] to these public types, or do not export them: {new:#?}");
    assert!(exports.whole.is_empty(), "re-export the items of these modules by name: {:#?}", exports.whole);

    // This test reads source code, so it shows that it sees what the compiler saw.
    let found: BTreeSet<&str> = exports.exhaustive.values().flatten().map(String::as_str).collect();
    let missed: Vec<_> = released.difference(&found).collect();
    assert!(missed.is_empty(), "these released types are no longer found to be exhaustive: {missed:#?}");
}

#[test]
fn planted_types_and_modules_are_noticed() {
    let outer = "
        pub struct Plain { pub field: u8 }
        pub struct Unit;
        pub enum Choice { One }
        pub struct Sealed { pub field: u8, hidden: u8 }
        #[non_exhaustive] pub struct Growing { pub field: u8 }
        pub(crate) enum Private { One }
        #[cfg(test)] pub enum OfTests { One }
        pub type Alias = inner::Aliased;
        pub use inner::{Exported as Renamed, Closed, Open, Table, function, whole};
        pub mod nested { pub use inner::globbed::*; pub struct Tuple(pub u8); }
    ";
    let inner = "
        mod private { pub enum Exported { One } pub enum Unexported { One } }
        mod function { use crate::whole as function; pub fn function() {} }
        pub use {function::function, private::Exported};
        pub struct Aliased { pub field: u8 }
        pub mod whole {}
        pub mod globbed {}
        macro_rules! closed { (pub enum $name:ident {}) => { pub enum $name {} }; }
        macro_rules! open { (pub enum $name:ident {}) => { #[non_exhaustive] pub enum $name {} }; }
        macro_rules! table { ($name:ident) => { pub struct $name { pub field: u8 } }; }
        closed! { pub enum Closed {} }
        open! { pub enum Open {} }
        table! { Table }
    ";
    let folder = tempfile::tempdir().expect("a folder");
    let roots = [("outer", outer), ("inner", inner)].map(|(name, text)| {
        let root = folder.path().join(format!("{name}.rs"));
        fs::write(&root, text).expect("written");
        (name.to_owned(), root)
    });
    let exports = Exports::of(&Crates::new(BTreeMap::from(roots)), &["outer"]);
    let found: BTreeSet<String> = exports.exhaustive.into_values().flatten().collect();
    let expected = ["Alias", "Choice", "Closed", "Plain", "Renamed", "Table", "Unit", "nested::Tuple"];
    assert_eq!(Vec::from_iter(found), expected.map(|name| format!("outer::{name}")));
    assert_eq!(exports.whole, ["inner::whole in outer", "inner::globbed::* in outer::nested"]);
}
