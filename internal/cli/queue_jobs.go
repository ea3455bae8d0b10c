package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

func parsePlaces(what string, args []string) (places []client.PartitionOffset, _ error) {
	for _, arg := range args {
		before, after, _ := strings.Cut(strings.TrimSpace(arg), ":")
		partition, badPartition := strconv.ParseUint(before, 10, 32)
		offset, badOffset := strconv.ParseUint(after, 10, 64)
		if badPartition != nil || badOffset != nil {
			return nil, usagef("%s %q: want PARTITION:OFFSET, such as 0:17", what, arg)
		}
		places = append(places, client.PartitionOffset{Partition: uint32(partition), Offset: offset})
	}
	return places, nil
}

func placesText(places []client.PartitionOffset) string {
	var all []string
	for _, p := range places {
		all = append(all, fmt.Sprintf("%d:%d", p.Partition, p.Offset))
	}
	return strings.Join(all, ", ")
}

func queueJobsCommand() *command {
	var f jobListFlags
	var state string
	return &command{
		use: "jobs TOPIC QUEUE [PARTITION:OFFSET...]", short: "Print the unfinished messages with their states, or look some up", args: atLeast(2), connects: true,
		long:    "Print the unfinished messages of a queue with their states, or say what has become of\nsome. Long values are cut. --output json prints each whole, on a line.",
		example: "  galgo queue jobs shop.orders mail --state delayed\n  galgo queue jobs shop.orders mail 0:17",
		flags: func(fs *flagSet) {
			fs.StringVar(&state, "state", "", "only those that are ready, waiting, leased, delayed or dead")
			f.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			places, err := parsePlaces("message", args[2:])
			if state = strings.ToLower(strings.TrimSpace(state)); len(places) > 0 && (state != "" || f.count > 0) {
				err = usagef("give either messages as PARTITION:OFFSET, or --state and --count")
			}
			if err != nil {
				return err
			}
			return f.onQueue(ctx, e, args, func(p *jobPrinter) error {
				if len(places) > 0 {
					return lookUpJobs(ctx, p, places)
				}
				return printJobs(ctx, p, state)
			})
		},
	}
}

func lookUpJobs(ctx context.Context, p *jobPrinter, places []client.PartitionOffset) error {
	for _, place := range places {
		job, err := p.queue.Job(ctx, place)
		if err == nil {
			err = p.print(ctx, &job, job.JobStatus)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func printJobs(ctx context.Context, p *jobPrinter, state string) error {
	unlisted := uint64(0)
	for next := new(client.PartitionOffset); next != nil && p.room() > 0; {
		page, err := p.queue.Jobs(ctx, client.JobQuery{State: state, From: *next, Limit: p.room()})
		if err != nil {
			return err
		}
		for _, job := range page.Jobs {
			if err := p.print(ctx, &job, job.JobStatus); err != nil {
				return err
			}
		}
		next, p.unavailable, unlisted = page.Next, append(p.unavailable, page.Unavailable...), unlisted+page.Unlisted
	}
	if unlisted > 0 {
		p.env.say("Warning: the list lacks up to %s, at which the queue has not looked yet.", human.Count(unlisted, "later message"))
	}
	return p.finish(cmp.Or(state, "unfinished") + " messages")
}

// jobChange is a command that changes the messages which it names.
type jobChange struct {
	done, lacking string // for those that have changed, and for the others
	note          string
	call          func(client.Queue, context.Context, ...client.PartitionOffset) (client.JobResult, error)
}

func (c jobChange) run(ctx context.Context, e *env, args []string) error {
	places, err := parsePlaces("message", args[2:])
	if err != nil {
		return err
	}
	return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
		result, err := c.call(q.Queue, ctx, places...)
		if err == nil || result.Count > 0 {
			e.say("%s %s.%s", c.done, human.Count(result.Count, "message"), c.note)
			err = cmp.Or(err, printIfJSON(e, result))
		}
		if err == nil && len(result.Unchanged) > 0 {
			err = galgo.Errorf(galgo.CodeResourceNotFound, "the queue has no %s at %s", c.lacking, placesText(result.Unchanged))
			err = withHint(err, "galgo queue jobs shows the state of a message. galgo queue retry and discard are for dead letters.")
		}
		return err
	})
}

func queueCancelCommand() *command {
	return &command{
		use: "cancel TOPIC QUEUE PARTITION:OFFSET...", short: "Finish messages without running them", args: atLeast(3), connects: true,
		long: "Finish messages without running them. They stay in the topic. A worker that has one\nloses its lease, but may be running it. To cancel all, seek the queue to its end.",
		run:  jobChange{"Cancelled", "message that is ready, waiting, leased or delayed", " A worker that has begun one may still finish it.", client.Queue.Cancel}.run,
	}
}

func queueRunCommand() *command {
	return &command{
		use: "run TOPIC QUEUE PARTITION:OFFSET...", short: "End the delay of messages", args: atLeast(3), connects: true,
		run: jobChange{"Ended the delay of", "delayed message", "", client.Queue.RunNow}.run,
	}
}
