//! The ways in which a program can use an item, for the generated modules.

/// A type of the user's, which implements the public traits.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct UserType;

/// Stands for a value that the user has.
pub(crate) const fn any<T>() -> T {
    panic!("this program is only compiled")
}

/// Stands for `.await`.
pub(crate) fn awaited<F: Future>(_: F) -> F::Output {
    any()
}

/// Builds a struct or variant from all its fields, and takes it apart again.
macro_rules! all_fields {
    ($($path:ident)::+ { $($field:ident: $type:ty),* }) => {
        if let $($path)::+ { $($field: _),* } = ($($path)::+ { $($field: any::<$type>()),* }) {}
    };
    ($($path:ident)::+ ($($type:ty),*)) => {
        let _ = $($path)::+($(any::<$type>()),*);
    };
}

/// Reads the public fields of a struct that users can't build.
macro_rules! public_fields {
    ($owner:ty { $($field:ident: $type:ty),* }) => {
        $(let _: &$type = &any::<$owner>().$field;)*
    };
}

/// Passes a type where these traits are required.
macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {{
        fn require<T: $($bounds)*>() {}
        require::<$type>();
    }};
}

pub(crate) use {all_fields, implements, public_fields};
