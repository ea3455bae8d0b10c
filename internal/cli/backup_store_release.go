package cli

import (
	"context"
	"fmt"
	"slices"

	"galgo/internal/backup/archive"
)

func storeReleaseCommand() *command {
	var f storeFlags
	var yes, withRecent bool
	return &command{
		use: "release SERIES [URL]", short: "Stop keeping cold data for a discarded cluster", args: between(1, 2),
		long: `Stop keeping cold data for the series SERIES. A cluster that was restored or copied borrows the
cold data of another series, which then deletes none. A running cluster ends that by itself, so
this is for one that was discarded, such as a rehearsal. That cluster and its backups then lose
messages. Without --yes the command only describes the series.` + storeSettingsHelp,
		example: "  galgo store release 5e1f0c27a9b3d846 --yes",
		flags: func(fs *flagSet) {
			f.register(fs)
			fs.BoolVar(&yes, "yes", false, "do it")
			fs.BoolVar(&withRecent, "with-recent", false, "release the series even if it has a backup of the last 48 hours")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			b, id, err := f.describeSeries(ctx, e, args)
			if err != nil {
				return err
			}
			loans, err := archive.LoansTo(ctx, b.store, id)
			switch sayLoans(e, loans); {
			case err != nil:
				return err
			case len(loans) == 0:
				return fmt.Errorf("series %v borrows nothing in %v; galgo backup list shows those that do", id, b.store)
			case !yes:
				return usagef("nothing is released; to let series %v lose that data, add --yes", id)
			case !withRecent && b.hasRecent():
				return fmt.Errorf("series %v has a backup of the last 48 hours, so a cluster may still use it; to release it all the same, add --with-recent", id)
			}
			if err := archive.Release(ctx, b.store, loans); err != nil {
				return fmt.Errorf("release series %v in %v: %w; repeat the command", id, b.store, err)
			}
			e.say("Released series %v.", id)
			return printIfJSON(e, map[string]any{"series": id.String()})
		},
	}
}

func sayLoans(e *env, loans []archive.Loan) {
	same := func(a, b archive.Loan) bool { return a.Lender == b.Lender && a.Borrower == b.Borrower }
	for _, l := range slices.CompactFunc(slices.Clone(loans), same) {
		e.say("Series %v borrows cold data from series %v, which deletes none meanwhile.", l.Borrower, l.Lender)
	}
}
