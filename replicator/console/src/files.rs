//! The files that pages load. They are part of the binary, so the console needs no other server.

/// A file that pages use.
#[derive(Clone, Copy, Debug)]
pub struct File {
    /// Its path below that of the console.
    pub name: &'static str,
    pub content_type: &'static str,
    pub text: &'static str,
}

const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";

macro_rules! files {
    ($($name:literal: $content_type:expr,)*) => {
        &[$(File { name: $name, content_type: $content_type, text: include_str!(concat!("files/", $name)) }),*]
    };
}

/// All that pages load. Those below `uplot/` are unchanged files of the npm package that tests/console/package.json pins.
pub const FILES: &[File] = files! {
    "console.js": SCRIPT,
    "answers.js": SCRIPT,
    "calls.js": SCRIPT,
    "charts.js": SCRIPT,
    "commands.js": SCRIPT,
    "dialogs.js": SCRIPT,
    "form.js": SCRIPT,
    "elements.js": SCRIPT,
    "page.js": SCRIPT,
    "picker.js": SCRIPT,
    "plan.js": SCRIPT,
    "selection.js": SCRIPT,
    "token.js": SCRIPT,
    "console.css": STYLE,
    "icon.svg": "image/svg+xml",
    "uplot/uPlot.iife.min.js": SCRIPT,
    "uplot/uPlot.min.css": STYLE,
    "uplot/LICENSE": "text/plain; charset=utf-8",
};
