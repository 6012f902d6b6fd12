//! Damage to the files of a generation is named by level, file and offset, and is not restored.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use bytes::Bytes;
use serde_json::{Value, json};
use strait_wire::batch::{BatchBuilder, ClosedBatch, Compression, Entry, Stamp, closed_batches};
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{FeatureLevelRecord, MetadataRecord, RemoveTopicRecord};

use crate::joined::command::Commands;

const SNAPSHOT: &str = "snapshot.checkpoint";
const LOG: &str = "metadata.log";
const MANIFEST: &str = "manifest.json";

/// Changes a file's batches; the one at index 1 is the first that is no longer right.
type Change = fn(&mut Vec<Vec<u8>>);

const CHANGES: [Change; 9] = [
    // A bit of a record, of the offset, of the length, of the leader epoch.
    |batches| batches[1][65] ^= 1,
    |batches| batches[1][5] ^= 1,
    |batches| batches[1][8] ^= 1,
    |batches| batches[1][12] ^= 0x80,
    |batches| batches[1].fill(0),
    |batches| drop(batches.remove(1)),
    |batches| batches.swap(1, 2),
    // Truncated between batches, and within one.
    |batches| batches.truncate(1),
    |batches| *batches = vec![batches[0].clone(), batches[1][..30].to_vec()],
];

struct Trial<'a> {
    commands: &'a Commands,
    intact: PathBuf,
    damaged: PathBuf,
}

pub(super) fn is_named(commands: &Commands) -> Result<()> {
    let generations = commands.rows("tools metadata show generations --from saved")?;
    let longest = generations
        .iter()
        .max_by_key(|row| Some(row["last_offset"].as_i64()? - row["first_offset"].as_i64()?));
    let name = longest.and_then(|row| row["generation"].as_str()).context("no generation")?;
    let trial = Trial {
        commands,
        intact: commands.folder.join("saved").join(name),
        damaged: commands.folder.join("damaged"),
    };
    trial.repair()?;
    trial.damage_batches(SNAPSHOT)?;
    trial.damage_batches(LOG)?;
    for file in [SNAPSHOT, LOG, MANIFEST] {
        fs::remove_file(trial.damaged.join(file))?;
        trial.expect(1, &format!("{file}: No such file"))?;
    }
    fs::write(
        trial.damaged.join(MANIFEST),
        fs::read_to_string(trial.intact.join(MANIFEST))?.replace("mixed", "fixed"),
    )?;
    trial.expect(1, "manifest.json: its contents don't match")?;
    trial.append_wrong_records()?;
    // What a crash leaves behind the manifest's length is no damage.
    fs::write(trial.damaged.join(LOG), [fs::read(trial.intact.join(LOG))?, vec![7; 30]].concat())?;
    commands.expect("tools metadata verify --from damaged", 0, "passed").map(drop)
}

impl Trial<'_> {
    fn repair(&self) -> Result<()> {
        fs::create_dir_all(&self.damaged)?;
        for file in [SNAPSHOT, LOG, MANIFEST] {
            fs::copy(self.intact.join(file), self.damaged.join(file))?;
        }
        Ok(())
    }

    fn expect(&self, level: u8, text: &str) -> Result<()> {
        let printed = self.commands.expect(
            "tools metadata verify --from damaged -o jsonl",
            3,
            &format!("failed at level {level}"),
        )?;
        assert!(printed.contains(text), "no `{text}` in {printed}");
        self.commands.expect(
            "tools metadata restore --from damaged --to never --node-id 1 --force",
            3,
            text,
        )?;
        assert!(!self.commands.folder.join("never").exists());
        self.repair()
    }

    fn batches(&self, file: &str) -> Result<Vec<ClosedBatch>> {
        let entries = closed_batches(fs::read(self.intact.join(file))?.into()).flatten();
        Ok(entries
            .filter_map(|entry| if let Entry::Closed(batch) = entry { Some(batch) } else { None })
            .collect())
    }

    fn damage_batches(&self, file: &str) -> Result<()> {
        let batches = self.batches(file)?;
        let offset = batches[1].header().base_offset;
        for change in CHANGES {
            let mut bytes = batches.iter().map(|batch| batch.bytes().to_vec()).collect();
            change(&mut bytes);
            fs::write(self.damaged.join(file), bytes.concat())?;
            if file == LOG {
                assert_eq!(
                    self.commands.summary(&format!("--from damaged --at-offset {}", offset - 1), "offset")?,
                    offset - 1
                );
            }
            self.expect(1, &format!("{file}: offset {offset}:"))?;
        }
        Ok(())
    }

    fn append_wrong_records(&self) -> Result<()> {
        let offset = self.append(&Bytes::from_static(&[1, 99, 0, 0]))?;
        self.expect(2, &format!("{LOG}: offset {offset}: unknown metadata record type 99"))?;
        self.append(&MetadataRecord::from(RemoveTopicRecord { topic_id: Uuid([7; 16]) }).encode(0)?)?;
        self.expect(3, &format!("{LOG}: offset {offset}: the record refers to the unknown topic id"))?;
        self.append(
            &MetadataRecord::from(FeatureLevelRecord { name: "more".to_owned(), feature_level: 1 })
                .encode(0)?,
        )?;
        self.expect(3, &format!("{MANIFEST}: offset {offset}: the loaded metadata has the digest"))
    }

    /// Appends a record with valid checksums, as a faulty writer would, and gives its offset.
    fn append(&self, value: &Bytes) -> Result<i64> {
        let batches = self.batches(LOG)?;
        let last = batches.last().context("an empty log")?.header();
        let mut builder = BatchBuilder::new(Compression::None, 0);
        builder.push(0, None, Some(value), &[]);
        let added = builder.finish(Stamp::NONE, 0)?.assign(last.next_offset(), last.partition_leader_epoch);
        let log = [fs::read(self.intact.join(LOG))?, added.segments.concat()].concat();
        let mut manifest: Value = serde_json::from_slice(&fs::read(self.intact.join(MANIFEST))?)?;
        manifest["log"]["sha256"] = self.write_and_hash(LOG, &log)?;
        manifest["log"]["bytes"] = json!(log.len());
        manifest["log"]["end_offset"] = json!(added.header.next_offset());
        manifest["checksum"] = json!("");
        manifest.sort_all_objects();
        manifest["checksum"] = self.write_and_hash(MANIFEST, manifest.to_string().as_bytes())?;
        fs::write(self.damaged.join(MANIFEST), manifest.to_string())?;
        Ok(last.next_offset())
    }

    fn write_and_hash(&self, file: &str, bytes: &[u8]) -> Result<Value> {
        fs::write(self.damaged.join(file), bytes)?;
        Ok(json!(
            String::from_utf8(Command::new("sha256sum").arg(self.damaged.join(file)).output()?.stdout)?[..64]
        ))
    }
}
