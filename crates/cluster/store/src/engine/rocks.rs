//! RocksDB, and the options of the two databases.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use platform::OpenFiles;
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, BottommostLevelCompaction, Cache,
    ColumnFamilyDescriptor, CompactOptions, DBCompressionType, DBRecoveryMode, LogLevel, Options,
    WriteOptions,
};
pub(crate) use rocksdb::{
    ColumnFamily, DB, DBRawIterator, Direction, Error, ErrorKind, FlushOptions, IteratorMode,
    ReadOptions, SnapshotWithThreadMode, WriteBatch, checkpoint, properties,
};

use super::{LOG_FAMILIES, NeededFile, family};
use crate::error::{Context as _, StoreError};

/// Bytes of the database's own diagnostic log file before it rolls.
const INFO_LOG_BYTES: usize = 4 * 1024 * 1024;
/// Diagnostic log files that are kept.
const INFO_LOG_FILES: usize = 4;
/// Bytes of a table file after which the system starts to write them back to the disk.
const WRITEBACK_BYTES: u64 = 512 * 1024;
/// How often a stalled write looks whether it can go on.
const STALL_POLL: Duration = Duration::from_millis(1);

/// WAL files that wait to be recycled: one while the previous one is flushed, and one spare.
pub(crate) const WAL_SPARES: usize = 2;
/// Both families of the log are flushed together, so this limit matters only if a flush cannot keep
/// up.
const WAL_BYTES_MAX: u64 = 256 * 1024 * 1024;
const WAL_WRITEBACK_BYTES: u64 = 1024 * 1024;

const MEMTABLE_BYTES: usize = 64 * 1024 * 1024;
/// A slow flush stalls writes only when this many are full.
const MEMTABLES_MAX: i32 = 4;
/// Share of a memtable for its Bloom filter: ten bits a key when the state is flushed. A larger one
/// falls out of the processor's cache.
const MEMTABLE_BLOOM_RATIO: f64 = 0.004;
/// Flushed files that are compacted together: twice RocksDB's default, for half the work. A look-up
/// of a missing key reads only their filters; a scan goes through all of them.
const FILES_TO_COMPACT: i32 = 8;
const BLOCK_CACHE_BYTES: usize = 256 * 1024 * 1024;
const BLOOM_BITS_PER_KEY: f64 = 10.0;

/// Table files that [`rewrite_tables`] compacts at a time. That cannot be interrupted.
const FILES_TO_REWRITE: usize = 4;
/// How often it looks whether older reads have ended.
const READER_POLL: Duration = Duration::from_millis(10);

/// Opens or creates the log's database; its WAL files have space for this many bytes of entries.
pub(crate) fn open_log(dir: &Path, memtable_bytes: usize) -> Result<DB, StoreError> {
    let mut options = common(OpenFiles::current().log);
    options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
    options.set_track_and_verify_wals_in_manifest(true);
    options.set_recycle_log_file_num(WAL_SPARES);
    // Both families release a WAL file at once: recovery from recycled files reports corruption if
    // one family is ahead of the other.
    options.set_atomic_flush(true);
    options.set_max_total_wal_size(WAL_BYTES_MAX);
    options.set_wal_bytes_per_sync(WAL_WRITEBACK_BYTES);
    options.set_max_background_jobs(2);
    let mut of_family = Options::default();
    of_family.set_compression_type(DBCompressionType::None);
    of_family.set_write_buffer_size(memtable_bytes);
    let families = LOG_FAMILIES.map(|name| ColumnFamilyDescriptor::new(name, of_family.clone()));
    open(&options, dir, families)
}

/// Opens or creates the state's database. In the `probed` families, submits look for keys that must
/// not exist.
pub(crate) fn open_state(
    dir: &Path,
    families: &[&'static str],
    probed: &[&'static str],
) -> Result<DB, StoreError> {
    open(&state(OpenFiles::current().state), dir, state_families(families, probed))
}

/// Opens a snapshot of the state read-only. Diagnostic files go to `scratch`.
pub(crate) fn open_image(
    dir: &Path,
    families: &[&'static str],
    scratch: &Path,
) -> Result<DB, StoreError> {
    let mut options = state(OpenFiles::current().log);
    options.create_if_missing(false);
    options.create_missing_column_families(false);
    options.set_db_log_dir(scratch);
    DB::open_cf_descriptors_read_only(&options, dir, state_families(families, &[]), false)
        .context("open the snapshot")
}

/// The column families of an existing state database.
pub(crate) fn families_of(dir: &Path) -> Result<Vec<String>, StoreError> {
    DB::list_cf(&state(OpenFiles::current().state), dir).context("list the column families")
}

/// Writes a batch, without a sync. The binding consumes a batch also where it is refused, so one
/// that has to wait is made again.
///
/// A write that RocksDB has stalled for a flush would wait for ever if the disk is too full for
/// that flush. So the waiting is done here, and ends with the error of the flush.
pub(crate) fn write(db: &DB, batch: impl Fn() -> WriteBatch, has_wal: bool) -> Result<(), Error> {
    let mut options = WriteOptions::default();
    options.disable_wal(!has_wal);
    options.set_no_slowdown(true);
    match db.write_opt(batch(), &options) {
        Err(error) if error.kind() == ErrorKind::Incomplete => {}
        written => return written,
    }
    let is_set = |name| Ok::<_, Error>(db.property_int_value(name)?.is_some_and(|value| value > 0));
    while !is_set(properties::BACKGROUND_ERRORS)? {
        if !is_set(properties::IS_WRITE_STOPPED)? {
            // A mere slowdown ends by itself.
            options.set_no_slowdown(false);
            break;
        }
        std::thread::sleep(STALL_POLL);
    }
    db.write_opt(batch(), &options)
}

/// Compacts all table files of some families, so that no file keeps a value that was deleted or
/// overwritten before the call. The caller has flushed them.
pub(crate) fn rewrite_tables(
    db: &DB,
    families: &[&'static str],
    continues: impl Fn() -> bool,
) -> Result<(), StoreError> {
    const ACTION: &str = "rewrite the table files";
    // A compaction keeps what an older snapshot can see. The value is 0 if there is none.
    let latest = db.latest_sequence_number();
    let oldest = || db.property_int_value("rocksdb.oldest-snapshot-sequence").context(ACTION);
    while continues() && oldest()?.is_some_and(|oldest| (1..latest).contains(&oldest)) {
        std::thread::sleep(READER_POLL);
    }
    let mut options = CompactOptions::default();
    options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
    let before = db.live_files().context(ACTION)?;
    for name in families {
        let tables = before.iter().filter(|table| table.column_family_name == *name);
        let mut starts: Vec<_> = tables.filter_map(|table| table.start_key.as_deref()).collect();
        starts.sort_unstable();
        let ends = starts.into_iter().step_by(FILES_TO_REWRITE).skip(1).map(Some).chain([None]);
        let mut from = None;
        for to in ends {
            if !continues() {
                return Err(StoreError::NotRewritten("all files, since the node stops".into()));
            }
            db.compact_range_cf_opt(family(db, name), from, to, &options);
            from = to;
        }
    }
    // The binding drops the result of a compaction.
    let before: BTreeSet<_> = before.into_iter().map(|table| table.name).collect();
    let after = db.live_files().context(ACTION)?.into_iter();
    let mut kept = after.filter(|table| before.contains(&table.name));
    kept.next().map_or(Ok(()), |table| Err(StoreError::NotRewritten(table.name)))
}

/// The files that a database needs now. What cannot be listed at the moment is left out.
pub(crate) fn needed_files(db: &DB, has_wal: bool) -> Vec<NeededFile> {
    const MANIFEST_LINE: &str = "MANIFEST-000000\n";
    let (dir, current) = (db.path(), db.path().join("CURRENT"));
    let mut needed = vec![NeededFile::in_use(dir.to_owned())];
    // `CURRENT` has one line with the name of the manifest, and is replaced with the manifest.
    match std::fs::read(&current) {
        Ok(line) if line.len() >= MANIFEST_LINE.len() => {
            needed.push(NeededFile::in_use(dir.join(String::from_utf8_lossy(&line).trim_end())));
        }
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {}
        _ => {
            let final_bytes = Some(MANIFEST_LINE.len() as u64);
            needed.push(NeededFile { path: current, final_bytes });
        }
    }
    if has_wal && let Some(number) = current_wal(db) {
        needed.push(NeededFile::in_use(dir.join(format!("{number:06}.log"))));
    }
    needed.extend(db.live_files().unwrap_or_default().iter().map(|table| NeededFile {
        path: dir.join(table.name.trim_start_matches('/')),
        final_bytes: Some(table.size as u64),
    }));
    needed
}

/// The number of the WAL file that is being written. Those below the first in use are spares.
fn current_wal(db: &DB) -> Option<u64> {
    let mut newest = db.property_int_value(properties::MIN_LOG_NUMBER_TO_KEEP).ok()??;
    for entry in std::fs::read_dir(db.path()).ok()? {
        let name = entry.ok()?.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".log")?.parse::<u64>().ok());
        newest = newest.max(number.unwrap_or(0));
    }
    Some(newest)
}

/// Fails if a compaction or a flush has stopped the state's database. Only a write reveals why.
pub(crate) fn check_background_work(db: &DB) -> Result<(), StoreError> {
    const ACTION: &str = "compact the state";
    match db.property_int_value(properties::BACKGROUND_ERRORS).context(ACTION)? {
        None | Some(0) => Ok(()),
        Some(_) => write(db, WriteBatch::default, false).context(ACTION),
    }
}

/// Reads all rows of some families, so that the database verifies their checksums.
pub(crate) fn read_all(
    db: &DB,
    families: &[&'static str],
    continues: impl Fn() -> bool,
) -> Result<(), StoreError> {
    for name in families {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        let mut rows = db.raw_iterator_cf_opt(family(db, name), options);
        rows.seek_to_first();
        while rows.valid() && continues() {
            rows.next();
        }
        rows.status().context("read the snapshot")?;
    }
    Ok(())
}

/// Opens a database with its column families; a second process gets [`StoreError::InUse`].
fn open(
    options: &Options,
    path: &Path,
    families: impl IntoIterator<Item = ColumnFamilyDescriptor>,
) -> Result<DB, StoreError> {
    let db = DB::open_cf_descriptors(options, path, families).map_err(|source| {
        let text: &str = source.as_ref();
        if text.contains("LOCK") || text.contains("lock hold by current process") {
            StoreError::InUse(path.to_owned())
        } else {
            StoreError::Database { action: "open the database", source }
        }
    })?;
    check_tables(&db)?;
    Ok(db)
}

/// Checks that no table file is missing or truncated. With a limit on its open files, RocksDB
/// opens only 16 of them at the start, and would notice the others when a read needs them.
fn check_tables(db: &DB) -> Result<(), StoreError> {
    const ACTION: &str = "check the table files";
    // A compaction may have started already.
    db.disable_file_deletions().context(ACTION)?;
    for table in db.live_files().context(ACTION)? {
        let path = db.path().join(table.name.trim_start_matches('/'));
        match std::fs::metadata(&path) {
            Ok(found) if found.len() == table.size as u64 => {}
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(StoreError::file("read the size of", &path, error));
            }
            _ => {
                let what = format!("{} is missing or has the wrong size", path.display());
                return Err(StoreError::damaged(what));
            }
        }
    }
    db.enable_file_deletions().context(ACTION)
}

/// Options of both databases: create what is missing, verify everything, log little.
fn common(open_files_max: usize) -> Options {
    let mut options = Options::default();
    options.set_max_open_files(i32::try_from(open_files_max).unwrap_or(i32::MAX));
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    options.set_paranoid_checks(true);
    options.set_max_log_file_size(INFO_LOG_BYTES);
    options.set_keep_log_file_num(INFO_LOG_FILES);
    options.set_log_level(LogLevel::Warn);
    // There is a single writer, so its rows are inserted in order, each after the last one.
    options.set_allow_concurrent_memtable_write(false);
    options.set_enable_write_thread_adaptive_yield(false);
    // Table files are written back as they grow: what is left for their end would delay a sync of
    // the log.
    options.set_bytes_per_sync(WRITEBACK_BYTES);
    options.set_stats_dump_period_sec(0);
    options.set_stats_persist_period_sec(0);
    options
}

fn state(open_files_max: usize) -> Options {
    let mut options = common(open_files_max);
    options.set_atomic_flush(true);
    options.set_max_background_jobs(2);
    options
}

fn state_families(
    families: &[&'static str],
    probed: &[&'static str],
) -> Vec<ColumnFamilyDescriptor> {
    let cache = Cache::new_lru_cache(BLOCK_CACHE_BYTES);
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&cache);
    table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
    // Indexes and filters grow with the stored rows, so they are cached like data, in small parts.
    // Only those of the newest files and a short index of the parts stay in memory.
    table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    table.set_partition_filters(true);
    table.set_cache_index_and_filter_blocks(true);
    table.set_cache_index_and_filter_blocks_with_high_priority(true);
    table.set_pin_top_level_index_and_filter(true);
    table.set_pin_l0_filter_and_index_blocks_in_cache(true);
    let mut options = Options::default();
    options.set_block_based_table_factory(&table);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_level_zero_file_num_compaction_trigger(FILES_TO_COMPACT);
    options.set_write_buffer_size(MEMTABLE_BYTES);
    options.set_max_write_buffer_number(MEMTABLES_MAX);
    let of = |name| {
        let mut options = options.clone();
        if probed.contains(name) {
            options.set_memtable_whole_key_filtering(true);
            options.set_memtable_prefix_bloom_ratio(MEMTABLE_BLOOM_RATIO);
        }
        ColumnFamilyDescriptor::new(*name, options)
    };
    families.iter().map(of).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::PathBuf;

    use super::*;

    const OPEN_FILES_MAX: usize = 64;

    fn open_without_compaction(dir: &Path) -> Result<DB, StoreError> {
        let mut family = Options::default();
        family.set_disable_auto_compactions(true);
        open(&state(OPEN_FILES_MAX), dir, [ColumnFamilyDescriptor::new("default", family)])
    }

    /// Writes each key to a table file of its own, and returns the files.
    fn fill(db: &DB, keys: u8) -> Vec<PathBuf> {
        for key in 0..keys {
            db.put([key], [key]).unwrap();
            db.flush().unwrap();
        }
        let tables = db.live_files().unwrap().into_iter();
        tables.map(|table| db.path().join(table.name.trim_start_matches('/'))).collect()
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
    fn a_database_with_more_tables_than_its_limit_keeps_only_some_open() {
        let dir = tempfile::tempdir().unwrap();
        let db = open_without_compaction(&dir.path().canonicalize().unwrap()).unwrap();
        let tables = fill(&db, 100);
        assert!((0..100).all(|key| db.get([key]).unwrap() == Some(vec![key])));
        let open = fs::read_dir("/proc/self/fd").unwrap().flatten();
        let open = open.filter_map(|descriptor| fs::read_link(descriptor.path()).ok());
        let open = open.filter(|file| tables.contains(file)).count();
        assert!((1..=OPEN_FILES_MAX).contains(&open), "{open} of {} are open", tables.len());
    }

    #[test]
    fn any_missing_table_is_noticed_when_the_database_opens() {
        let dir = tempfile::tempdir().unwrap();
        let tables = fill(&open_without_compaction(dir.path()).unwrap(), 24);
        let moved = dir.path().join("moved");
        for table in tables {
            fs::rename(&table, &moved).unwrap();
            assert!(open_without_compaction(dir.path()).is_err(), "{}", table.display());
            fs::rename(&moved, &table).unwrap();
        }
        open_without_compaction(dir.path()).unwrap();
    }
}
