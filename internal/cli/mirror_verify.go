package cli

import (
	"context"
	"fmt"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

func mirrorVerifyCommand() *command {
	var r client.VerifyMirrorRequest
	return &command{
		use: "verify NAME", short: "Compare the copied records with the source", args: exactly(1), connects: true,
		long: `Read the topics on both sides, and compare their records. It prints each difference, and then exits
with 1. Records that are not copied yet are only counted. In a compacted topic, each key must have
the same latest value.`,
		flags: func(fs *flagSet) { mirrorTopicsFlag(fs, &r.Topics) },
		run: func(ctx context.Context, e *env, args []string) error {
			r.Name = args[0]
			v := mirrorComparison{e: e, request: r}
			if err := (clusterWork{check: v.step, hint: "The comparison is incomplete."}).run(ctx, e); err != nil {
				return err
			}
			return v.report()
		},
	}
}

// mirrorComparison adds up the steps of a verification.
type mirrorComparison struct {
	client.MirrorVerification
	e       *env
	request client.VerifyMirrorRequest
}

func (v *mirrorComparison) step(ctx context.Context, c *client.Client) (progress string, _ error) {
	part, err := c.Admin().VerifyMirror(ctx, v.request)
	if err != nil {
		return "", err
	}
	v.Partitions, v.Records, v.Bytes = v.Partitions+part.Partitions, v.Records+part.Records, v.Bytes+part.Bytes
	v.Compacted, v.Lag, v.Differences = v.Compacted+part.Compacted, v.Lag+part.Lag, append(v.Differences, part.Differences...)
	if v.e.globals.output != outputJSON {
		for _, d := range part.Differences {
			fmt.Fprintln(v.e.program.Stdout, escape.Text(d))
		}
	}
	if v.request.Cursor = part.Cursor; part.Cursor == "" {
		return "", nil
	}
	return "So far: " + v.amount(), nil
}

func (v *mirrorComparison) amount() string {
	return fmt.Sprintf("%s, %s, %s", human.Count(uint64(v.Partitions), "partition"), human.Count(v.Records, "equal record"), human.Size(v.Bytes))
}

func (v *mirrorComparison) report() error {
	v.e.say("Compared %s.", v.amount())
	if v.Compacted > 0 {
		v.e.say("Only one side has %s of compacted topics, so the latest values of their keys were compared.", human.Count(v.Compacted, "record"))
	}
	if v.Lag > 0 {
		v.e.say("Not copied yet, and so not compared: %s.", human.Count(v.Lag, "offset"))
	}
	switch err := printIfJSON(v.e, v.MirrorVerification); {
	case err != nil:
		return err
	case len(v.Differences) > 0:
		return withHint(fmt.Errorf("mirror %s has %s from its source", v.request.Name, human.Count(uint64(len(v.Differences)), "difference")),
			"If the source is right, delete the topic here before its promotion, and the mirror copies it again.")
	case v.Partitions == 0:
		return fmt.Errorf("nothing was compared; galgo mirror status %s shows the topics", v.request.Name)
	}
	v.e.say("There are no differences.")
	return nil
}
