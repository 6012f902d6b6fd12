//! Pages by their paths. What a name has in it never ends its part of a path.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// What a name keeps in a path and in a query.
const NAME: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// One page of the console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    Overview,
    Clusters,
    Workers,
    NewFlow,
    EditFlow { flow: String },
    Flow { flow: String, section: Section },
    Topic { flow: String, topic: String },
    Group { flow: String, group: String },
}

/// A part of what is known of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    Summary,
    Topics,
    Partitions,
    Groups,
    Losses,
    Configs,
    Acls,
    Verification,
    Readiness,
    Differences,
    Failover,
    Events,
    Settings,
}

impl Section {
    pub(crate) const ALL: [Self; 13] = [
        Self::Summary,
        Self::Topics,
        Self::Partitions,
        Self::Groups,
        Self::Losses,
        Self::Configs,
        Self::Acls,
        Self::Failover,
        Self::Readiness,
        Self::Differences,
        Self::Verification,
        Self::Events,
        Self::Settings,
    ];

    /// The tab that has this section. Each tab is named after its first section.
    pub(crate) fn tab(self) -> Self {
        match self {
            Self::Summary | Self::Events => Self::Summary,
            Self::Topics | Self::Partitions | Self::Losses | Self::Configs | Self::Acls => Self::Topics,
            Self::Failover | Self::Readiness | Self::Differences | Self::Verification => Self::Failover,
            Self::Groups | Self::Settings => self,
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Summary => "Summary",
            Self::Topics => "Topics",
            Self::Partitions => "Partitions",
            Self::Groups => "Groups",
            Self::Losses => "Losses",
            Self::Configs => "Configs",
            Self::Acls => "ACLs",
            Self::Verification => "Verification",
            Self::Readiness => "Readiness",
            Self::Differences => "Differences",
            Self::Failover => "Failover",
            Self::Events => "Events",
            Self::Settings => "Settings",
        }
    }

    fn name(self) -> String {
        self.title().to_ascii_lowercase()
    }
}

impl Page {
    /// The page of a path below that of the console, percent-encoded as it was sent.
    pub fn parse(path: &str) -> Option<Self> {
        let parts = path.split('/').filter(|part| !part.is_empty());
        let parts: Option<Vec<String>> = parts.map(decoded).collect();
        let parts = parts?;
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        let flow = |flow: &str, section| Self::Flow { flow: flow.to_owned(), section };
        match parts[..] {
            [] => Some(Self::Overview),
            ["clusters"] => Some(Self::Clusters),
            ["workers"] => Some(Self::Workers),
            ["new"] => Some(Self::NewFlow),
            ["flows", id, "edit"] => Some(Self::EditFlow { flow: id.to_owned() }),
            ["flows", id, "groups", group] => {
                Some(Self::Group { flow: id.to_owned(), group: group.to_owned() })
            }
            ["flows", id] => Some(flow(id, Section::Summary)),
            ["flows", id, "topics", topic] => {
                Some(Self::Topic { flow: id.to_owned(), topic: topic.to_owned() })
            }
            ["flows", id, name] => {
                let section = Section::ALL.into_iter().skip(1).find(|section| section.name() == name);
                section.map(|section| flow(id, section))
            }
            _ => None,
        }
    }

    pub(crate) fn title(&self) -> &str {
        match self {
            Self::Overview => "Flows",
            Self::Clusters => "Clusters",
            Self::Workers => "Workers",
            Self::NewFlow => "New flow",
            Self::EditFlow { flow } | Self::Flow { flow, .. } => flow,
            Self::Topic { topic, .. } => topic,
            Self::Group { group, .. } => group,
        }
    }

    /// Its path below that of the console.
    pub fn path(&self) -> String {
        match self {
            Self::Overview => "/".to_owned(),
            Self::Clusters => "/clusters".to_owned(),
            Self::Workers => "/workers".to_owned(),
            Self::NewFlow => "/new".to_owned(),
            Self::EditFlow { flow } => format!("/flows/{}/edit", encoded(flow)),
            Self::Group { flow, group } => format!("/flows/{}/groups/{}", encoded(flow), encoded(group)),
            Self::Flow { flow, section: Section::Summary } => format!("/flows/{}", encoded(flow)),
            Self::Flow { flow, section } => format!("/flows/{}/{}", encoded(flow), section.name()),
            Self::Topic { flow, topic } => format!("/flows/{}/topics/{}", encoded(flow), encoded(topic)),
        }
    }
}

pub(crate) fn decoded(part: &str) -> Option<String> {
    percent_decode_str(part).decode_utf8().ok().map(Into::into)
}

pub(crate) fn encoded(name: &str) -> String {
    utf8_percent_encode(name, NAME).to_string()
}

/// Where a browser finds a page.
pub(crate) fn to(page: &Page) -> String {
    format!("/console{}", page.path())
}

pub(crate) fn flow(id: &str, section: Section) -> String {
    to(&Page::Flow { flow: id.to_owned(), section })
}

pub(crate) fn topic(flow: &str, topic: &str) -> String {
    to(&Page::Topic { flow: flow.to_owned(), topic: topic.to_owned() })
}

pub(crate) fn group(flow: &str, group: &str) -> String {
    to(&Page::Group { flow: flow.to_owned(), group: group.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_found_by_its_path() {
        let flow = |section| Page::Flow { flow: "a--b".to_owned(), section };
        let topic = |topic: &str| Page::Topic { flow: "a--b".to_owned(), topic: topic.to_owned() };
        let table = [
            ("/", Page::Overview),
            ("/clusters", Page::Clusters),
            ("/new", Page::NewFlow),
            ("/flows/a--b/edit", Page::EditFlow { flow: "a--b".to_owned() }),
            ("/flows/a--b/groups/a%2Fb", Page::Group { flow: "a--b".to_owned(), group: "a/b".to_owned() }),
            ("/flows/a--b/acls", flow(Section::Acls)),
            ("/flows/a--b", flow(Section::Summary)),
            ("/flows/a--b/losses", flow(Section::Losses)),
            ("/flows/a--b/topics/orders", topic("orders")),
            ("/flows/a--b/topics/a%2Fb%3Fc%23%22%3C", topic("a/b?c#\"<")),
            ("/flows/a--b/topics/gr%C3%BCn%20%2520", topic("gr\u{fc}n %20")),
        ];
        for (path, page) in table {
            assert_eq!(Page::parse(path), Some(page.clone()));
            assert_eq!(page.path(), path);
        }
        for path in
            ["/flows", "/flows/a--b/summary", "/flows/a--b/other", "/flows/a/topics/b/c", "/flows/%FF"]
        {
            assert_eq!(Page::parse(path), None, "{path}");
        }
    }
}
