//! One stage for each number of stored intents: fill up, measure, restart, measure the disk.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;

use crate::Options;
use crate::gates::Gates;
use crate::load::{Numbers, Window};
use crate::machine::{Machine, resident_kib};
use crate::measure::Meter;
use crate::numbers::{quotient_down, quotient_up};
use crate::submits::{BATCH, FILLERS, WARM_UP_SECONDS, fill, measure};

/// Without load for this long, a node has flushed its state.
const REST: Duration = Duration::from_secs(5);

/// Fills up, measures at each number, and compares the last stage with the first.
pub(crate) async fn run(options: &Options, home: &Path, machine: &Machine) -> Result<()> {
    ensure!(options.intents.is_sorted(), "--intents grow");
    let mut gates = Gates::start(&options.place.gate, home);
    let window = Window::of_seconds(WARM_UP_SECONDS, options.seconds);
    let meter = Meter::new(machine, Numbers::default(), window);
    gates.prove(&meter.numbers, 1).await.context("the gate cannot be measured")?;
    let term = gates.term().await?;
    stop(&mut gates, 1, "empty").await;
    let (mut stored, mut stages) = (1, Vec::new());
    for intents in &options.intents {
        println!("\n{intents} intents");
        let mut fillers = gates.batches(gates.leader().await, FILLERS, BATCH).await?;
        fill(&mut fillers, &meter.numbers, &mut stored, *intents).await?;
        let cost = measure(&gates, &meter, options.callers).await?;
        stored += cost.submits;
        stages.push((intents, cost));
        print_snapshots(&gates).await?;
        print_disk(home, &gates, stored)?;
        print_memory(&gates)?;
        stop(&mut gates, 1, "straight after the load").await;
        tokio::time::sleep(REST).await;
        stop(&mut gates, 2, "at rest").await;
    }
    let elections = gates.term().await?.saturating_sub(term);
    println!("\nleader changes so far (0 is expected): {elections}");
    restart(&mut gates, stored).await?;
    meter.print_if_not_quiet();
    if let [(few_intents, first), .., (many_intents, last)] = stages.as_slice() {
        let [few, many] = [first, last].map(|cost| cost.figures);
        println!(
            "\n{many_intents} intents compared with {few_intents} (ratios are rounded against it)"
        );
        println!(
            "  intents/s {}, p50 {}, p99 {}, processor time for an intent {}",
            quotient_down(many.per_second, few.per_second),
            quotient_up(many.quantiles.p50_ns, few.quantiles.p50_ns),
            quotient_up(many.quantiles.p99_ns, few.quantiles.p99_ns),
            quotient_up(last.processor_ns, first.processor_ns),
        );
    }
    Ok(())
}

/// Stops the first or the second follower in order, and starts it again.
async fn stop(gates: &mut Gates, step: u64, when: &str) {
    let leader = gates.leader().await;
    let (node, began) = ((leader + step - 1) % 3 + 1, Instant::now());
    gates.kill(&[node], Signal::TERM);
    println!("  stop of a follower, {when}: {} ms", began.elapsed().as_millis());
    gates.start_again(node);
    gates.ready(node).await;
}

async fn print_snapshots(gates: &Gates) -> Result<()> {
    let leader = gates.leader().await;
    let made = gates.metric(leader, "gate_snapshot_build_seconds_count")?;
    let seconds = gates.fraction(leader, "gate_snapshot_build_seconds_sum")?;
    let bytes = gates.metric(leader, "gate_snapshot_bytes")?;
    println!("  snapshots of the leader so far: {made} in {seconds} s, the last has {bytes} B");
    Ok(())
}

fn print_disk(home: &Path, gates: &Gates, stored: u64) -> Result<()> {
    let bytes = directory_bytes(&home.join("dev"))?;
    let nodes = u64::try_from(gates.processes().len())?;
    let each = bytes / nodes.max(1);
    println!("  disk: {each} B a node, {} B for one intent", each.div_ceil(stored.max(1)));
    Ok(())
}

fn print_memory(gates: &Gates) -> Result<()> {
    let mut resident = Vec::new();
    for process in gates.processes() {
        let kib = resident_kib(process).context("the memory of a node cannot be read")?;
        resident.push(kib.div_ceil(1_024));
    }
    println!("  resident memory of the nodes: {resident:?} MiB");
    Ok(())
}

/// Bytes that a directory occupies in the file system.
fn directory_bytes(directory: &Path) -> Result<u64> {
    use std::os::unix::fs::MetadataExt as _;
    let mut bytes = 0;
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        // Files that a running node removes in the meantime are not counted.
        let Ok(metadata) = entry.metadata() else { continue };
        bytes += if metadata.is_dir() {
            directory_bytes(&entry.path()).unwrap_or_default()
        } else {
            metadata.blocks() * 512
        };
    }
    Ok(bytes)
}

/// Kills and restarts a follower, the leader, and then all nodes at once.
async fn restart(gates: &mut Gates, stored: u64) -> Result<()> {
    println!("\nrestarts after SIGKILL, {stored} intents stored; until the node is ready");
    for (name, nodes) in [
        ("a follower", vec![gates.follower().await]),
        ("the leader", vec![gates.leader().await]),
        ("all nodes", gates.nodes()),
    ] {
        let ms = gates.restart_ms(&nodes).await;
        println!("  {name}: {ms:?} ms");
    }
    Ok(())
}
