package node

import (
	"errors"
	"fmt"
	"os"
	"time"

	"galgo/internal/api/topicname"
	"galgo/internal/config"
	"galgo/internal/message/payload"
)

// registryTimeout is how long a read waits for the schema registry, while it holds memory of the node's budget.
const registryTimeout = 2 * time.Second

// openSchemas reads the schema files. It does not connect to the registry, so a node starts without that.
func openSchemas(settings *config.Schemas) (*payload.Schemas, error) {
	schemas := payload.New()
	if r := settings.Registry; r.URL != "" {
		err := schemas.UseRegistry(payload.Registry{URL: r.URL, Username: r.Username, Password: r.Password, CAFile: r.CAFile, Timeout: registryTimeout})
		if err != nil { // The configuration has checked the rest.
			return nil, fmt.Errorf("schemas.registry.ca_file: %w", err)
		}
	}
	for _, text := range settings.Files {
		if err := useSchemaFile(schemas, text); err != nil {
			return nil, fmt.Errorf("schemas.files: %q: %w", text, err)
		}
	}
	return schemas, nil
}

func useSchemaFile(schemas *payload.Schemas, text string) error {
	file, err := config.ParseSchemaFile(text)
	if err != nil {
		return err
	}
	stream, topic, ok := topicname.Split(file.Topic)
	if !ok {
		return errors.New("want the full name of a topic, such as shop.orders")
	}
	path, err := config.ResolvePath(file.Path, os.Getenv)
	if err != nil {
		return err
	}
	return schemas.UseFile(topicname.Join(stream, topic), path, file.MessageType)
}
