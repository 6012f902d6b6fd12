//! What a dialog asks for. dialogs.js turns each kind of field into JSON and into words of the command.

use maud::{Html, html};

pub(super) struct Field {
    /// Its name in the call.
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    pub(super) hint: &'static str,
    pub(super) kind: Kind,
    /// The option of the command; empty for a word without one.
    pub(super) option: &'static str,
    pub(super) value: String,
    pub(super) is_required: bool,
    /// It is sent in the query, and not in the body.
    pub(super) is_parameter: bool,
    /// It is among the options that are rarely needed.
    pub(super) is_folded: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Text,
    /// Text that the action has chosen.
    Fixed,
    /// A checkbox, and whether it is checked at first.
    Flag(bool),
    /// Topics between commas, for each of which the call is made. They begin as those that are selected on the page.
    SelectedTopics,
    /// The same, picked from the topics that the flow does not copy.
    OtherTopics,
    /// Names between commas.
    Names,
    Number,
    /// Numbers between commas.
    Numbers,
    /// Minutes, which are sent as milliseconds.
    Minutes,
    /// A percentage, which is sent as a fraction.
    Percent,
    /// `earliest`, `latest`, an offset or a time.
    Position,
    /// One of these values, each with its label.
    Choice(&'static [(&'static str, &'static str)]),
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Text | Self::Fixed | Self::Choice(_) => "text",
            Self::Flag(_) => "flag",
            Self::SelectedTopics | Self::OtherTopics => "topics",
            Self::Names => "names",
            Self::Number => "number",
            Self::Numbers => "numbers",
            Self::Minutes => "minutes",
            Self::Percent => "percent",
            Self::Position => "position",
        }
    }

    fn pattern(self) -> Option<&'static str> {
        match self {
            Self::Text | Self::Fixed | Self::Flag(_) | Self::Names | Self::Choice(_) => None,
            Self::SelectedTopics | Self::OtherTopics => Some(r" *[\w.\-]+( *, *[\w.\-]+)* *"),
            Self::Number => Some("[0-9]{1,18}"),
            Self::Numbers => Some("[0-9]{1,9}( *, *[0-9]{1,9})*"),
            Self::Minutes => Some("[0-9]{1,6}"),
            Self::Percent => Some(r"100(\.0{1,4})?|(?=.*[1-9])[0-9]{1,2}(\.[0-9]{1,4})?"),
            Self::Position => Some(
                "earliest|latest|[0-9]{1,18}|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\\.[0-9]+)?Z",
            ),
        }
    }
}

impl Field {
    /// An optional member of the body.
    pub(super) fn new(
        name: &'static str,
        label: &'static str,
        hint: &'static str,
        kind: Kind,
        option: &'static str,
    ) -> Self {
        Self {
            name,
            label,
            hint,
            kind,
            option,
            value: String::new(),
            is_required: false,
            is_parameter: false,
            is_folded: false,
        }
    }

    pub(super) fn reason(is_required: bool) -> Self {
        let field = Self::new("reason", "Reason", "It is kept in the audit log.", Kind::Text, "--reason");
        Self { is_required, is_parameter: true, ..field }
    }

    pub(super) fn required(self, value: &str) -> Self {
        Self { is_required: true, value: value.to_owned(), ..self }
    }

    pub(super) fn folded(self) -> Self {
        Self { is_folded: true, ..self }
    }

    pub(super) fn input(&self, action: &str) -> Html {
        match self.kind {
            Kind::Fixed => {
                html! { input type="hidden" name=(self.name) value=(self.value) data-kind=(self.kind.name()) data-option=(self.option); }
            }
            Kind::Flag(is_checked) => html! {
                label class="choice" {
                    input type="checkbox" name=(self.name) checked[is_checked] data-kind=(self.kind.name()) data-option=(self.option);
                    span { (self.label) " " code class="note" { (self.option) } }
                }
            },
            Kind::Choice(choices) => html! {
                fieldset class="field" {
                    legend { (self.label) " " code class="note" { (self.option) } }
                    @for (value, label) in choices {
                        label class="choice" {
                            input type="radio" name=(self.name) value=(value) data-kind=(self.kind.name()) data-option=(self.option);
                            (label)
                        }
                    }
                    p class="note" { (self.hint) }
                }
            },
            _ => self.text_input(action),
        }
    }

    fn text_input(&self, action: &str) -> Html {
        let id = format!("{action}-{}", self.name);
        let hint = format!("{id}-hint");
        // Spaces alone would satisfy `required`, and are not sent.
        let (pattern, demand) = match self.kind {
            Kind::Text if self.is_required => (Some(r".*\S.*"), "Enter more than spaces."),
            kind => (kind.pattern(), self.hint),
        };
        let is_number = matches!(self.kind, Kind::Number | Kind::Minutes);
        html! {
            @if self.kind == Kind::OtherTopics { div class="picker" data-picker {} }
            div class="field" {
                label for=(id) { (self.label) @if !self.is_required { span class="note" { " (optional)" } } }
                input id=(id) name=(self.name) value=(self.value) data-kind=(self.kind.name()) data-option=(self.option)
                    data-parameter[self.is_parameter] pattern=[pattern] title=[pattern.and(Some(demand)).filter(|demand| !demand.is_empty())] required[self.is_required]
                    inputmode=[is_number.then_some("numeric")] maxlength=[(self.kind == Kind::Text).then_some(500)] autocomplete="off" spellcheck="false"
                    aria-describedby=[(!self.hint.is_empty()).then_some(&hint)];
                @if !self.hint.is_empty() { p class="note" id=(hint) { (self.hint) } }
            }
        }
    }

    /// The words of the command that come from this field, until the script has filled them in.
    pub(super) fn words(&self) -> Html {
        let placeholder = match self.kind {
            Kind::Minutes => "DURATION".to_owned(),
            _ => self.name.replace('_', "-").to_uppercase(),
        };
        let text = match (self.option, self.value.as_str()) {
            (option, _) if self.kind == Kind::Flag(true) => format!(" {option}"),
            _ if self.is_folded => String::new(),
            ("", "") => format!(" {placeholder}"),
            ("", value) => format!(" {}", quoted(value)),
            ("--to-", _) => " --to-earliest".to_owned(),
            (option, "") => format!(" {option} {placeholder}"),
            (name, value) => option(name, value),
        };
        html! { span data-words=(self.name) { (text) } }
    }
}

/// A value that begins like an option is joined to its own.
pub(super) fn option(name: &str, value: &str) -> String {
    format!(" {name}{}{}", if value.starts_with('-') { "=" } else { " " }, quoted(value))
}

/// A word as a shell reads it. What no command can be given is left out.
pub(super) fn quoted(word: &str) -> String {
    let word = word.replace('\0', "");
    shlex::try_quote(&word).map(Into::into).unwrap_or_default()
}
