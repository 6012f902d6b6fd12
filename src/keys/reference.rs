//! docs/configuration.md: every key, grouped by task.

use std::fmt::Write as _;

use strait_replicator::config::{Key, Kind};

use super::{all, default_of, of_table};

const INTRODUCTION: &str = r#"# Configuration

The smallest configuration has two clusters and a flow:

```toml
[clusters.east]
bootstrap = ["kafka-east:9092"]

[clusters.west]
bootstrap = ["kafka-west:9092"]

[[flows]]
source = "east"
target = "west"
```

| command | what it does |
|---|---|
| `strait config explain --template` | prints a file with every key ([strait.toml](strait.toml)) |
| `strait check --offline FILE` | lists all errors of a file; exit code 2 if there are any |
| `strait config explain KEY` | explains a key |
| `strait config import FILE` | converts the configuration of another replicator ([migration.md](migration.md)) |

The file is TOML or YAML, by its extension. A configuration file, an imported file and a file that a reference names
can each have up to 4 MiB. With its aliases expanded, a YAML file can have 64 levels of nesting, 250,000 keys and values,
and 16 MiB of text. Strait refuses a file beyond these limits; on a reload, the daemon keeps its current configuration.

**Environment variables** override the file. The name is `STRAIT_` and the path of the key, with two underscores between
its parts. Lists are separated by commas.

| variable | key |
|---|---|
| `STRAIT_LIMITS__MEMORY_BYTES=67108864` | `memory_bytes` under `[limits]` |
| `STRAIT_FLOWS__0__TOPICS=orders,payments` | `topics` of the first flow |
| `STRAIT_CLUSTERS__US_EAST__CLIENT_ID=strait` | `client_id` of the cluster `us-east` |

**References** can be part of any string: `${env:NAME}` is an environment variable, `${file:PATH:KEY}` a key of a Java
properties file, and `${dir:PATH:FILE}` a whole file. REST shows the resolved values of all keys except passwords, so
these keys must not [refer to a secret](security.md#secrets).

**Regular expressions** match the whole name. Look-around is supported.

In the tables below, a key without a default is not set.
"#;

/// A table of the file: its heading, the path of its keys, and what there is to know about it.
struct Table {
    heading: &'static str,
    path: &'static str,
    about: &'static str,
}

/// Most used first.
const TABLES: [Table; 12] = [
    Table {
        heading: "Flows: `[[flows]]`",
        path: "flows[]",
        about: "A flow copies topics from one cluster to another. A file can have several.",
    },
    Table {
        heading: "Clusters: `[clusters.ALIAS]`",
        path: "clusters.ALIAS",
        about: "`ALIAS` is the name of the cluster in `source` and `target` of flows.",
    },
    Table {
        heading: "TLS: `[clusters.ALIAS.tls]`",
        path: "clusters.ALIAS.tls",
        about: "\
The table enables TLS, even if it is empty.

Files are read when Strait starts, and again for each new connection: they can be replaced while it runs. Relative paths
are relative to the working directory. Keystores in JCEKS are not supported; `keytool -importkeystore -deststoretype
PKCS12` converts them. A broker certificate that is itself a certificate authority (`CA:TRUE`) is rejected; certificates
made by `keytool -genkeypair` are accepted.",
    },
    Table {
        heading: "SASL: `[clusters.ALIAS.sasl]`",
        path: "clusters.ALIAS.sasl",
        about: "\
A secret is in a file (`password_file`, whose final line break is ignored), in an environment variable (`${env:NAME}`),
or in the configuration itself. It is never printed or logged. PLAIN, OAUTHBEARER and AWS_MSK_IAM without TLS cause a
warning. [logins.md](logins.md) has an example of each login.",
    },
    Table {
        heading: "Schema Registry: `[clusters.ALIAS.schema_registry]`",
        path: "clusters.ALIAS.schema_registry",
        about: "A flow copies schemas if both of its clusters have this table ([Schemas](schemas.md)).",
    },
    Table { heading: "Process", path: "", about: "These keys are at the top of the file, before any table." },
    Table {
        heading: "HTTP server: `[http]`",
        path: "http",
        about: "[security.md](security.md#access-to-the-http-interface) explains tokens, roles and names.",
    },
    Table {
        heading: "HTTPS: `[http.tls]`",
        path: "http.tls",
        about: "The table enables TLS. Files can be replaced while Strait runs.",
    },
    Table {
        heading: "Metrics: `[metrics]`",
        path: "metrics",
        about: "[metrics.md](metrics.md) lists all metrics.",
    },
    Table { heading: "Limits: `[limits]`", path: "limits", about: "" },
    Table { heading: "Gateway: `[gateway]`", path: "gateway", about: "Only [`strait gateway`](gateway.md) uses these keys, and reads them when it starts." },
    Table { heading: "Gateway TLS: `[gateway.tls]`", path: "gateway.tls", about: "The table enables TLS. Files can be replaced while the gateway runs." },
];

/// The whole page.
pub(super) fn reference() -> String {
    let mut text = INTRODUCTION.to_owned();
    for Table { heading, path, about } in TABLES {
        let _ = writeln!(text, "\n## {heading}");
        if !about.is_empty() {
            let _ = writeln!(text, "\n{about}");
        }
        let keys: Vec<&Key> = of_table(path).collect();
        let sections: Vec<&[&Key]> = keys.chunk_by(|one, next| one.section == next.section).collect();
        for section in &sections {
            if sections.len() > 1 {
                let _ = writeln!(text, "\n### {}", section[0].section);
            }
            text.push_str("\n| key | default | values | description |\n|---|---|---|---|\n");
            section.iter().for_each(|key| row(&mut text, key));
        }
    }
    text.push_str(
        "\n## Former names\n\nThese names still work. A file must not have both names of a key.\n\n",
    );
    text.push_str("| former name | name |\n|---|---|\n");
    for key in all() {
        if let Some(former) = key.former_name() {
            let _ = writeln!(text, "| `{former}` | `{}` |", key.name());
        }
    }
    text
}

fn row(text: &mut String, key: &Key) {
    let default = match default_of(key) {
        None if key.is_required() => "required".to_owned(),
        Some(default) if !matches!(default.as_str(), "\"\"" | "{}") => format!("`{default}`"),
        _ => String::new(),
    };
    let values = match key.kind {
        Kind::Enum(words) => format!("`{}`", words.join("`, `")),
        Kind::Boolean => "`true`, `false`".to_owned(),
        Kind::Patterns => "regular expressions".to_owned(),
        _ => key.allowed(),
    };
    let cells = [default, values, key.documentation().to_owned()].map(|cell| cell.replace('|', "\\|"));
    let _ = writeln!(text, "| `{}` | {} |", key.name(), cells.join(" | "));
}
