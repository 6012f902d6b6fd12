//! Finds the public items that an invocation of a `macro_rules!` macro defines, without expanding it.

use std::fs;
use std::path::Path;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::{Item, Macro};

/// A `pub struct` or `pub enum` among tokens.
struct Declaration {
    /// `None` if a variable of the macro stands for it.
    name: Option<String>,
    is_non_exhaustive: bool,
}

/// The name of each type, and whether it is exhaustive. A struct counts as exhaustive even if it has private fields. `folder`
/// has the source code of the crate.
pub(crate) fn public_types(invocation: &Macro, folder: &Path) -> Vec<(String, bool)> {
    let mut types = Vec::new();
    for declared in expansions_of(invocation, folder).flat_map(declarations) {
        let named = match declared.name {
            Some(name) => vec![Declaration { name: Some(name), is_non_exhaustive: false }],
            None => named_in(invocation.tokens.clone()),
        };
        assert!(!named.is_empty(), "this test cannot tell which types {}! defines", name_of(invocation));
        for one in named {
            types.extend(one.name.map(|name| (name, !declared.is_non_exhaustive && !one.is_non_exhaustive)));
        }
    }
    types
}

/// The functions and constants that the macro defines under fixed names.
pub(crate) fn public_values(invocation: &Macro, folder: &Path) -> Vec<String> {
    let tokens = Vec::from_iter(expansions_of(invocation, folder).flatten());
    let names = tokens.windows(3).filter_map(|window| match window {
        [TokenTree::Ident(visibility), TokenTree::Ident(kind), TokenTree::Ident(name)]
            if visibility == "pub" && (kind == "fn" || kind == "const") =>
        {
            Some(name.to_string())
        }
        _ => None,
    });
    names.collect()
}

fn name_of(invocation: &Macro) -> String {
    invocation.path.segments.last().expect("a name").ident.to_string()
}

fn expansions_of(invocation: &Macro, folder: &Path) -> impl Iterator<Item = TokenStream> {
    definitions(&name_of(invocation), folder).into_iter().flat_map(expansions)
}

/// The bodies of the macros with this name.
fn definitions(name: &str, path: &Path) -> Vec<TokenStream> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flat_map(|entry| definitions(name, &entry.expect("an entry").path())).collect();
    }
    let text = fs::read_to_string(path).unwrap_or_default();
    if !text.contains(&format!("macro_rules! {name} ")) {
        return Vec::new();
    }
    let bodies = syn::parse_file(&text).expect("Rust").items.into_iter().filter_map(|item| match item {
        Item::Macro(item) if item.ident.as_ref().is_some_and(|ident| ident == name) => Some(item.mac.tokens),
        _ => None,
    });
    bodies.collect()
}

/// The right side of each rule.
fn expansions(rules: TokenStream) -> impl Iterator<Item = TokenStream> {
    let groups = rules.into_iter().filter_map(|token| match token {
        TokenTree::Group(group) => Some(group.stream()),
        _ => None,
    });
    groups.skip(1).step_by(2)
}

fn is_non_exhaustive(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Group(group) if group.stream().to_string() == "non_exhaustive")
}

fn ends_item(token: &TokenTree) -> bool {
    match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        TokenTree::Punct(punct) => punct.as_char() == ';',
        _ => false,
    }
}

fn declarations(tokens: TokenStream) -> Vec<Declaration> {
    let tokens = Vec::from_iter(tokens);
    let mut found = Vec::new();
    for item in tokens.split_inclusive(ends_item) {
        for window in item.windows(3) {
            if let [TokenTree::Ident(visibility), TokenTree::Ident(kind), name] = window
                && visibility == "pub"
                && (kind == "struct" || kind == "enum")
            {
                let name = matches!(name, TokenTree::Ident(_)).then(|| name.to_string());
                found.push(Declaration { name, is_non_exhaustive: item.iter().any(is_non_exhaustive) });
            }
        }
        // A repetition, `$(...)*`.
        for token in item {
            if let TokenTree::Group(group) = token
                && group.delimiter() == Delimiter::Parenthesis
            {
                found.extend(declarations(group.stream()));
            }
        }
    }
    found
}

/// The types that an invocation declares or, if it declares none, the first word of each of its entries.
fn named_in(tokens: TokenStream) -> Vec<Declaration> {
    let declared = declarations(tokens.clone());
    if !declared.is_empty() {
        return declared;
    }
    let tokens = Vec::from_iter(tokens);
    let entries = tokens.split_inclusive(ends_item).filter_map(|entry| {
        let name = entry.iter().find(|token| matches!(token, TokenTree::Ident(_)))?;
        Some(Declaration {
            name: Some(name.to_string()),
            is_non_exhaustive: entry.iter().any(is_non_exhaustive),
        })
    });
    entries.collect()
}
