package config

import "time"

// Tokens has the settings of personal access tokens.
type Tokens struct {
	MaxPerUser  int  // expired ones count until they are removed
	Independent bool // new tokens outlive the credentials that make them
	Cleaner     Cleaner
}

// Cleaner is a job that runs at intervals.
type Cleaner struct {
	Enabled  bool
	Interval time.Duration
}

var tokenKeys = []key{
	{name: "personal_access_token.max_tokens_per_user", def: "100", min: "1", max: "65536", at: func(c *Config) any { return &c.Tokens.MaxPerUser },
		help: "maximum access tokens per user; expired tokens count until they are deleted"},
	{name: "personal_access_token.independent", def: "false", at: func(c *Config) any { return &c.Tokens.Independent },
		help: "let new access tokens outlive the password, token or certificate with which a user makes them"},
	{name: "personal_access_token.cleaner.enabled", def: "true", at: func(c *Config) any { return &c.Tokens.Cleaner.Enabled },
		help: "delete expired access tokens; they are rejected either way"},
	{name: "personal_access_token.cleaner.interval", def: "1m", min: "1s", at: func(c *Config) any { return &c.Tokens.Cleaner.Interval },
		help: "how often expired access tokens are deleted"},
}
