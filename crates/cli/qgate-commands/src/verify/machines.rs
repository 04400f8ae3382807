//! Checks of the machines, by what the nodes measure: health, clocks, disks and certificates.
//! The thresholds are those of the alerts.

use jiff::Timestamp;

use crate::verify::report::{Finding, NotPassed, ensure};
use crate::verify::survey::Survey;

/// From the median of all clocks; at twice as much a node avoids leading.
const CLOCK_OFFSET_US_MAX: u64 = 250_000;
const SYNC_US_MAX: u64 = 250_000;
const CERTIFICATE_DAYS_MIN: i64 = 14;
const DAY_S: i64 = 24 * 60 * 60;

/// Every endpoint answers, every member is healthy, and every member is among the endpoints.
pub(super) fn nodes(survey: &Survey) -> Finding {
    ensure!(survey.troubles.is_empty(), "{}", survey.troubles.join("; "));
    for node in &survey.nodes {
        ensure!(node.status.leader_id.is_some(), "node {} knows no leader", node.id);
        for member in &node.status.nodes {
            let (id, healthy) = (&member.id, member.healthy);
            ensure!(healthy.is_some(), "node {} does not hear node {id}", node.id);
            ensure!(
                member.behind != Some(true),
                "node {id} is not being replicated to: see `qgate cluster status`"
            );
            ensure!(healthy == Some(true), "node {id} is not healthy: see its log");
        }
    }
    let members = survey.members();
    if let Some(member) = members.iter().find(|member| !survey.reaches(member)) {
        let (id, http) = (&member.id, &member.http);
        let why = format!("node {id} is not tested: add {http} to --endpoint");
        return Err(NotPassed::NotTestable(why));
    }
    let voters = members.iter().filter(|member| member.role == api::NodeRole::Voter).count();
    let (all, spare) = (members.len(), voters.saturating_sub(1) / 2);
    Ok(format!("{all} of {all} healthy; of {voters} voting, {spare} may fail"))
}

/// No clock is far from the median.
pub(super) fn clocks(survey: &Survey) -> Finding {
    let (members, own) = (survey.members(), survey.nodes.first().map(|node| node.id));
    if members.len() < 2 {
        return Err(NotPassed::NotTestable("one node has no clock to compare with".into()));
    }
    let mut offsets: Vec<(i64, u64)> = Vec::new();
    for member in members {
        let id = Some(member.id);
        let offset = if id == own { Some(0) } else { member.clock_offset_us };
        offsets.extend(offset.zip(id));
    }
    offsets.sort_unstable();
    let median = offsets.get(offsets.len() / 2).map_or(0, |(offset, _)| *offset);
    let worst = offsets.iter().map(|(offset, id)| (offset.abs_diff(median), *id)).max();
    let (off_us, id) = worst.unwrap_or_default();
    let ms = off_us.div_ceil(1_000);
    ensure!(off_us <= CLOCK_OFFSET_US_MAX, "the clock of node {id} is off by {ms} ms: fix NTP");
    if offsets.len() < members.len() {
        return Err(NotPassed::NotTestable("a node that does not answer is not measured".into()));
    }
    Ok(format!("all are within {ms} ms of their median"))
}

/// Every disk has room, and syncs in time.
pub(super) fn disks(survey: &Survey) -> Finding {
    for node in &survey.nodes {
        let mut warnings = node.status.warnings.iter();
        let of_a_disk = warnings.find(|warning| warning.code.starts_with("disk_"));
        if let Some(warning) = of_a_disk {
            let node = warning.node.unwrap_or(node.id);
            return Err(NotPassed::Failed(format!("node {node}: {}", warning.message)));
        }
    }
    let (mut free, mut slowest) = (Vec::new(), None);
    for member in survey.members() {
        let (id, sync_us) = (&member.id, member.sync_us);
        ensure!(member.disk_full != Some(true), "the disk of node {id} is full: free or add space");
        let ms = sync_us.unwrap_or(0) / 1_000;
        ensure!(sync_us.is_none_or(|us| us <= SYNC_US_MAX), "a sync of node {id} takes {ms} ms");
        free.extend(member.disk_free_bytes);
        slowest = slowest.max(sync_us);
    }
    if free.len() < survey.members().len() {
        return Err(NotPassed::NotTestable("a node that does not answer is not measured".into()));
    }
    let least = bytesize::ByteSize(free.into_iter().min().unwrap_or(0));
    let syncs = slowest.map_or("no recent sync to time".into(), |us| format!("syncs take {us} us"));
    Ok(format!("the fullest has {least} free; {syncs}"))
}

/// No certificate ends soon: of the nodes, of their authority, and those that endpoints show.
pub(super) async fn certificates(survey: &Survey) -> Finding {
    let mut ends = Vec::new();
    for node in &survey.nodes {
        for certificate in &node.status.certificates {
            let name = &certificate.name;
            let at = certificate.expires_at.parse::<Timestamp>().ok();
            let whose = format!("the {name} certificate of node {}", node.id);
            ends.push((at.map_or(0, Timestamp::as_second), whose));
        }
        if let Some(shown) = node.client.certificate().await? {
            let at_s = tls::expiry_of(&shown).map_or(0, u64::cast_signed);
            ends.push((at_s, format!("the certificate of {}", node.endpoint)));
        }
    }
    let unreached = survey.members().iter().find(|member| !survey.reaches(member));
    let silent = unreached.map(|member| format!("node {} was not asked", member.id));
    let count = ends.len();
    let Some((at_s, whose)) = ends.into_iter().min() else {
        return Err(NotPassed::NotTestable(silent.unwrap_or_else(|| "none is in use".into())));
    };
    let days = at_s.saturating_sub(Timestamp::now().as_second()).max(0) / DAY_S;
    ensure!(days >= CERTIFICATE_DAYS_MIN, "{whose} ends in {days} days: issue a new one");
    match silent {
        Some(why) => Err(NotPassed::NotTestable(why)),
        None => Ok(format!("the first of {count} ends in {days} days: {whose}")),
    }
}
