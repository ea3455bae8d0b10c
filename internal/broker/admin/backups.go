package admin

import (
	"fmt"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// keptBackupSize is the estimated size of a Backup in a response, in bytes.
const keptBackupSize = 200

// getBackups returns the settings, the running attempt and the kept backups.
func (c Caller) getBackups(adminapi.None) (adminapi.BackupStatus, error) {
	if !c.allows(metadata.RuleServerInfo) {
		return adminapi.BackupStatus{}, broker.ErrorOf(galgo.CodeUnauthorized)
	}
	records := c.View().Backups()
	node, settings := c.BackupSettings()
	s := c.unreplicatedStatus(node, settings)
	if !c.Reserve(len(records.Kept) * keptBackupSize) {
		return adminapi.BackupStatus{}, broker.ErrorOf(galgo.CodeTransientNotAccepted)
	}
	s.Requested, s.Backups = records.Requested, make([]adminapi.Backup, len(records.Kept))
	for i, k := range records.Kept {
		s.Backups[i] = adminapi.Backup{
			ID: backupID(records.Series, k.Number()), Number: k.Number(), Time: adminapi.TimeOf(k.Time),
			Bytes: k.Bytes, Uploaded: k.Uploaded, Pinned: k.Pinned, Partial: k.Partial,
		}
	}
	if s.Tier = c.TierOfAll(); s.Tier != nil {
		s.Requests, s.BorrowedBytes = c.StoreRequests()
	}
	if records.Running {
		s.Running = &adminapi.BackupAttempt{Number: records.Last, StartedAt: adminapi.TimeOf(records.Started), BytesDone: records.Done, BytesTotal: records.Total, StoreFailure: settings.StoreFailure}
	}
	if f := records.Failure; f.Number != 0 {
		s.Failure = &adminapi.BackupFailure{Number: f.Number, Time: adminapi.TimeOf(f.Time), Reason: f.Reason}
	}
	if newest, ok := records.Newest(); ok {
		s.AgeSeconds = new(uint64(max(0, c.Options().Clock.Now().Sub(adminapi.TimeOf(newest.Time).Time)/time.Second)))
	}
	return s, nil
}

// unreplicatedStatus returns the part of the status that is not replicated.
func (c Caller) unreplicatedStatus(node string, from broker.BackupSettings) adminapi.BackupStatus {
	s := adminapi.BackupStatus{
		Node: node, Store: from.Store, Encrypted: from.Encrypted, IntervalSeconds: from.Interval, KeepLast: from.KeepLast, KeepDaily: from.KeepDaily,
		ExpiryFailure: from.ExpiryFailure,
	}
	const example = "such as file:///var/backups/galgo or s3://bucket/prefix"
	switch {
	case s.Store == "" && len(c.Conn().Cluster().Nodes) == 1:
		s.Unavailable = "store.url is not set; set it to where the backups go, " + example + ", and restart the server"
	case s.Store == "":
		s.Unavailable = fmt.Sprintf("store.url is not set on the node %s, and the metadata leader makes the backups; "+
			"give every node the same one, %s, and restart them one by one", s.Node, example)
	}
	return s
}

// requestBackup asks for a backup, and does not wait for it. That backup has everything that was acknowledged before the call.
func (c Caller) requestBackup(adminapi.None) (adminapi.RequestedBackup, error) {
	return c.requestStep("request backup", metadata.BackupRequest, func(archive.SeriesID) error {
		if r := c.View().Restore(); r.Running() && r.Whole() {
			return galgo.Errorf(galgo.CodeLifecycleBusy, "a whole restore is running, so a backup would be empty; try again when galgo restore status shows its end")
		}
		return nil
	})
}

// initStore starts a new series with a request for its first backup. The cluster forgets the backups of the old series,
// which therefore stay in their store.
func (c Caller) initStore(r adminapi.StoreInit) (adminapi.RequestedBackup, error) {
	return c.requestStep("init store", metadata.BackupInit, func(old archive.SeriesID) error { return c.checkColdData(r, old) })
}

// checkColdData takes the old series as the proof that the store is mounted (O12). The attempt would refuse too, but only
// after the cluster has forgotten its backups.
func (c Caller) checkColdData(r adminapi.StoreInit, old archive.SeriesID) error {
	if confirm := c.Options().ConfirmMount; r.ColdDataLost && confirm != nil {
		if err := confirm(); err != nil {
			return galgo.Errorf(galgo.CodeInvalidCommand, "cannot record in the store that its cold data is lost: %v; galgo store check tests the store", err)
		}
	}
	if r.ColdDataLost || !c.mayHaveColdData() {
		return nil
	}
	if !r.WithColdData {
		return galgo.Errorf(galgo.CodeInvalidCommand, "series %v may have the only copy of the cold data of topics that have or had local_retention, "+
			"or whose partitions do not respond. If the store has moved, mount it or copy that directory into it, which needs no new series. "+
			"With --with-cold-data the cluster copies that data into the new series", old)
	}
	if err := c.FindSeries(uint64(old)); err != nil {
		return galgo.Errorf(galgo.CodeInvalidCommand, "cannot find series %v, which has the cold data, in store.url: %v. Mount the store, or copy that directory into it. "+
			"Use --cold-data-lost only if the series is gone for good: the cluster then moves more messages into that place, which a later mount would hide", old, err)
	}
	return nil
}

// mayHaveColdData also counts the topics whose files are all on this node, because each replica evicts by itself.
func (c Caller) mayHaveColdData() bool {
	view := c.View()
	if !view.Backups().Created {
		return false
	}
	for p := range view.AllPartitions() {
		if t, _ := view.TopicOf(p); t.Options.Configs.Tiered() || mayHaveUploads(c.StatsOf(p)) {
			return true
		}
	}
	return false
}

// mayHaveUploads is true in doubt. CatchingUp includes a partition whose nodes do not respond.
func mayHaveUploads(s partition.Snapshot) bool {
	return s.UploadedBytes > 0 || s.CatchingUp || s.Behind
}

func (c Caller) requestStep(action string, step metadata.BackupStep, check func(archive.SeriesID) error) (r adminapi.RequestedBackup, _ error) {
	err := c.change(action, nil, func() error {
		if reason := c.unreplicatedStatus(c.BackupSettings()).Unavailable; reason != "" {
			return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s", reason)
		}
		// The view is fresh, so every later attempt has begun after the client's request.
		records := c.View().Backups()
		if err := check(archive.SeriesID(records.Series)); err != nil {
			return err
		}
		r.Number = records.Last + 1
		code := c.ProposeBackup(metadata.BackupOp{Step: step, Series: records.Series})
		if code == metadata.CodeBackupOutdated {
			return nil // Another series has been started meanwhile, as the client wanted.
		}
		return broker.ErrorOf(code)
	})
	return r, err
}

// pinBackup exempts a backup from expiry, or ends the exemption.
func (c Caller) pinBackup(r adminapi.BackupPin) error {
	action, step := "pin backup", metadata.BackupPin
	if !r.Pinned {
		action, step = "unpin backup", metadata.BackupUnpin
	}
	return c.change(action, []slog.Attr{auditedText("backup", r.Backup)}, func() error {
		parsed, err := archive.ParseID(r.Backup)
		if err != nil {
			return galgo.Errorf(galgo.CodeInvalidIdentifier, "%v", err)
		}
		code := galgo.CodeResourceNotFound
		if parsed.Series == 0 || uint64(parsed.Series) == c.View().Backups().Series {
			code = c.ProposeBackup(metadata.BackupOp{Step: step, Number: parsed.Number})
		}
		switch code {
		case galgo.CodeResourceNotFound:
			return galgo.Errorf(code, "the cluster keeps no backup %s; galgo backup status --all lists those that it keeps", r.Backup)
		case metadata.CodeBackupsPinnedMax:
			return galgo.Errorf(code, "%d backups are pinned, which is the limit; free one with galgo backup unpin", metadata.BackupsPinnedMax)
		}
		return broker.ErrorOf(code)
	})
}

func backupID(series, number uint64) string {
	return archive.ID{Series: archive.SeriesID(series), Number: number}.String()
}
