package cli

func messageCommand() *command {
	return &command{
		use: "message", short: "Older spellings of produce and consume", connects: true,
		subs: []*command{messageSendCommand(), messagePollCommand()},
	}
}
