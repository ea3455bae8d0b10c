package cli

func messageCommand() *command {
	return &command{
		use: "message", short: "Messages", connects: true,
		subs: []*command{messageSendCommand(), messagePollCommand()},
	}
}
