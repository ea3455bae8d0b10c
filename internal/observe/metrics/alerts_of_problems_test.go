package metrics

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v3"

	"galgo/internal/observe/problem"
)

// ownAlerts has the problems whose alert is not the general one of their severity.
var ownAlerts = map[string]string{
	"queue_full": "GalgoQueueStopped", "queue_corrupt": "GalgoQueueStopped", "queue_messages_removed": "GalgoQueueMessagesRemoved",
	"tier_backlog": "GalgoTierAtRisk", "tier_without_backups": "GalgoTierAtRisk", "token_expires": "GalgoTokenExpires",
	"mirror_stopped": "GalgoMirrorStopped", "mirror_stray_writes": "GalgoMirrorStrayWrites", "mirror_waiting": "GalgoMirrorWaiting",
	"consumer_messages_lost": "GalgoConsumerMessagesLost", "mirror_behind": "GalgoMirrorBehind", "mirror_omits_topics": "GalgoMirrorOmitsTopics", "backup_overdue": "GalgoBackupTooOld",
}

// measuredProblems are unhealthy, and have an alert on another metric, which names the node or has a figure. alerts_test.yaml has
// the cases of those.
var measuredProblems = map[string]bool{
	"no_quorum": true, "partitions_leaderless": true, "disk_low": true, "damage_waiting": true, "backup_failed": true,
	"node_unreachable": true, "node_catching_up": true, "partitions_behind": true, "partitions_under_replicated": true, "moves_stalled": true,
}

// alertOf returns the alert that galgo_problems must raise for a kind, or "".
func alertOf(k problem.Kind) string {
	switch {
	case ownAlerts[k.Code] != "":
		return ownAlerts[k.Code]
	case measuredProblems[k.Code], !k.Unhealthy:
		return ""
	case k.Severity == problem.Error:
		return "GalgoProblem"
	}
	return "GalgoDegraded"
}

func TestEachProblemRaisesItsAlertAndNoOther(t *testing.T) {
	type object = map[string]any
	var series, firing []object
	for i, k := range problem.Kinds {
		labels := fmt.Sprintf(`{code=%q,level=%q,unhealthy="%t",instance="%d"}`, k.Code, k.Severity, k.Unhealthy, i)
		series = append(series, object{"series": "galgo_problems" + labels, "values": "1x240"})
		if alert := alertOf(k); alert != "" {
			firing = append(firing, object{"labels": fmt.Sprintf(`{alertname=%q,code=%q,instance="%d"}`, alert, k.Code, i), "value": 1})
		}
	}
	rules, _ := filepath.Abs(shipped + "alerts.yaml")
	text, _ := yaml.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": "5m", "tests": []object{{
		"interval": "1m", "input_series": series,
		"promql_expr_test": []object{{"expr": `count by (alertname, code, instance) (ALERTS{alertstate="firing"})`, "eval_time": "200m", "exp_samples": firing}},
	}}})
	file := filepath.Join(t.TempDir(), "problems_test.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "test", "rules", file)
}
