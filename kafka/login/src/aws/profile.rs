//! Profiles of AWS's shared files, `~/.aws/config` and `~/.aws/credentials`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use strait_client::{LoginError, Secret};

use crate::environment::{Environment, read_file};

/// The settings of one profile.
#[derive(Default)]
pub(super) struct Profile(BTreeMap<String, Secret>);

impl Profile {
    /// `None` if neither file has the profile. Settings of the credentials file take precedence.
    pub(super) fn read(name: &str, environment: &Environment) -> Result<Option<Self>, LoginError> {
        let in_config = format!("profile {name}");
        let files = [
            (
                "AWS_CONFIG_FILE",
                "config",
                [in_config.as_str(), if name == "default" { name } else { &in_config }],
            ),
            ("AWS_SHARED_CREDENTIALS_FILE", "credentials", [name, name]),
        ];
        let mut profile = None;
        for (variable, file, headings) in files {
            let in_home = || environment.get("HOME").map(|home| Path::new(home).join(".aws").join(file));
            let path = environment.get(variable).map(PathBuf::from).or_else(in_home);
            if let Some(path) = path.filter(|path| path.exists()) {
                add_sections(&mut profile, read_file(path)?.expose(), &headings);
            }
        }
        Ok(profile)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(Secret::expose).filter(|value| !value.is_empty())
    }
}

fn add_sections(profile: &mut Option<Profile>, text: &str, headings: &[&str]) {
    let mut is_wanted = false;
    for line in text.lines() {
        // A comment fills a line, or follows a space.
        let line =
            [" #", " ;"].iter().fold(line, |line, mark| line.split(mark).next().unwrap_or(line)).trim();
        if let Some((heading, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            is_wanted = headings.contains(&heading.split_whitespace().collect::<Vec<_>>().join(" ").as_str());
            if is_wanted {
                profile.get_or_insert_default();
            }
        } else if is_wanted
            && !line.starts_with(['#', ';'])
            && let (Some((name, value)), Some(profile)) = (line.split_once('='), profile.as_mut())
        {
            profile.0.insert(name.trim().to_ascii_lowercase(), Secret::new(value.trim().to_owned()));
        }
    }
}
