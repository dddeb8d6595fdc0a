//! Retention of moved schedules: kept as it was and spelled out, since an atomic list shows every default that is left
//! out as a difference for ever (docs/operator.md 10).

use serde_json::{Map, Value, json};

use super::desired::Desired;
use super::request::Subject;
use crate::model::backup::Schedule;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Incident};
use crate::model::version::Rules;

/// How many backups a buffer keeps: each is a volume of its own (docs/operator.md 3).
const BUFFER_COUNT: u32 = 2;

/// Gives a schedule back the retention that it had before a buffer shortened it.
pub(super) fn restore(schedule: &mut Map<String, Value>, history: &[Incident]) {
    let buffers = history.iter().filter(|incident| incident.action == Action::Buffer);
    let is_it = |name: &str| schedule.get("name").is_some_and(|now| now == name);
    let Some(moved) = buffers.flat_map(|buffer| &buffer.schedules).find(|moved| is_it(&moved.now)) else { return };
    schedule.retain(|field, _| field != "retention" && field != "keep");
    match &moved.retention_was {
        Value::Null => {}
        was => drop(schedule.insert(if was.is_number() { "keep" } else { "retention" }.to_owned(), was.clone())),
    }
}

/// Sets the retention of a moved schedule.
pub(super) fn keep(schedule: &mut Map<String, Value>, action: Action, asked: Option<u32>, rules: Rules) {
    let asked = asked.or((action == Action::Buffer).then_some(BUFFER_COUNT));
    if rules.knows("retention") {
        spell_out(schedule, action, asked);
    } else if let Some(count) = asked {
        schedule.insert("keep".to_owned(), json!(count));
    }
}

/// Writes `retention` with every field, from itself or from the deprecated `keep`.
fn spell_out(schedule: &mut Map<String, Value>, action: Action, asked: Option<u32>) {
    let was = schedule.get("retention").filter(|value| value.is_object()).cloned();
    let keep = schedule.get("keep").and_then(Value::as_u64).filter(|count| *count > 0);
    let field = |name: &str| was.as_ref().and_then(|was| was.get(name)).cloned();
    let Some(count) = asked.map(Value::from).or_else(|| field("count")).or_else(|| keep.map(Value::from)) else {
        return;
    };
    // A buffer's volumes have no owner from 1.19 on: only deletion through the Backup removes them (docs/operator.md 3).
    let delete = if action == Action::Buffer { None } else { field("deleteFromStorage") };
    let kind = field("type").unwrap_or_else(|| json!("count"));
    let delete = delete.unwrap_or(Value::Bool(true));
    schedule.insert("retention".to_owned(), json!({"type": kind, "count": count, "deleteFromStorage": delete}));
    schedule.remove("keep");
}

/// Says that the operator prunes backups again that were kept until now: their schedules return under the old names.
pub(super) fn counted_again(subject: &Subject, desired: &Desired) -> Option<Finding> {
    let returns =
        |schedule: &&Schedule| subject.current.backup.schedule(&schedule.name).is_none() && schedule.keeps().1;
    let names: Vec<&str> = desired.backup.schedules.iter().filter(returns).map(|one| one.name.as_str()).collect();
    let fact = format!(
        "retention of `{}` counts the backups from before the incident again: each new one deletes the oldest",
        names.join("`, `")
    );
    (!names.is_empty()).then(|| Finding::warn("retention-continues", fact))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::version::Version;

    fn kept(schedule: &Value, action: Action, asked: Option<u32>, version: &str) -> Value {
        let rules = Rules::new(Some(Version::parse(version).unwrap()), None).unwrap();
        let mut schedule = schedule.as_object().unwrap().clone();
        keep(&mut schedule, action, asked, rules);
        Value::Object(schedule)
    }

    #[test]
    fn spells_out_what_the_operator_would_default() {
        let spelled = json!({"retention": {"type": "count", "count": 7, "deleteFromStorage": true}});
        assert_eq!(kept(&json!({"retention": {"type": "count", "count": 7}}), Action::Failover, None, "1.20"), spelled);
        assert_eq!(kept(&json!({"keep": 7}), Action::Failover, None, "1.18"), spelled);
        let frozen = json!({"retention": {"type": "count", "count": 7, "deleteFromStorage": false}});
        assert_eq!(kept(&frozen, Action::Failover, None, "1.19"), frozen);
        assert_eq!(kept(&json!({}), Action::Failover, None, "1.19"), json!({}));
    }

    #[test]
    fn keeps_two_in_a_buffer_unless_asked() {
        let two = json!({"retention": {"type": "count", "count": 2, "deleteFromStorage": true}});
        assert_eq!(kept(&json!({"keep": 30}), Action::Buffer, None, "1.19"), two);
        let leaking = json!({"retention": {"type": "count", "count": 9, "deleteFromStorage": false}});
        assert_eq!(kept(&leaking, Action::Buffer, Some(2), "1.19"), two);
    }

    #[test]
    fn writes_nothing_but_keep_for_an_operator_without_retention() {
        assert_eq!(kept(&json!({"keep": 7}), Action::Failover, None, "1.17"), json!({"keep": 7}));
        assert_eq!(kept(&json!({"keep": 7}), Action::Buffer, None, "1.17"), json!({"keep": 2}));
    }
}
