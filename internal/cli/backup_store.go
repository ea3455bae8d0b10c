package cli

import (
	"math/rand/v2"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/config"
	"galgo/internal/node/extras"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

func storeCommand() *command {
	return &command{
		use: "store", short: "Check the store of the backups, and start or delete a series",
		subs: []*command{storeCheckCommand(), storeInitCommand(), storeDeleteCommand(), storeReleaseCommand()},
	}
}

const storeSettingsHelp = `

Without a URL the store is store.url. The endpoint, the credentials and store.key_file come from
the server's configuration file and variables, and from --set. No cluster is needed.`

// storeFlags are the flags of the commands that open a store themselves.
type storeFlags struct {
	file string
	set  []string
}

func (f *storeFlags) register(fs *flagSet) {
	fs.StringVar(&f.file, "config", "", "the server's configuration file (default "+config.DefaultPath+", if there is one)")
	fs.StringArrayVar(&f.set, "set", nil, "key=value: set a key, such as store.endpoint=https://s3.example.com")
}

func (f *storeFlags) input(e *env, more ...string) config.LoadInput {
	return config.LoadInput{File: f.file, Env: e.program.Environ, Set: slices.Concat(f.set, more), OtherEnv: otherEnv}
}

// open opens the store at the URL in args, or else at store.url. more overrides the settings.
func (f *storeFlags) open(e *env, args []string, more ...string) (objstore.Store, config.Store, error) {
	c, err := config.LoadStore(f.input(e, more...))
	if err != nil {
		return nil, c, asUsage(err)
	}
	url := c.URL
	if len(args) > 0 {
		if _, err := archive.ParseID(args[0]); err == nil {
			return nil, c, usagef("%s is not the URL of a store; a backup is given as --backup %[1]s", args[0])
		}
		if url, err = config.ResolveStoreURL(args[0], e.rawVariable); err != nil {
			return nil, c, usagef("the URL of the store: %v", err)
		}
	} else if url == "" {
		return nil, c, usagef("store.url is not set: give the URL of the store, or the server's configuration with --config")
	}
	store, err := extras.All().OpenStore(c, url)
	if err != nil {
		return nil, c, usagef("%v", err)
	}
	return store, c, nil
}

func withRetries(s objstore.Store) objstore.Store {
	return objstore.Retrying(s, clock.System{}, rand.Uint64)
}
