package job

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"galgo"
)

// variableBytesMax bounds the variables for the key and the headers, so that no message can keep the program from starting.
const variableBytesMax = 24 << 10

// These variables exist only for some messages. None begins with GALGO_, which the server would take for a misspelt setting.
const (
	keyVariable       = "JOB_KEY"
	hexKeyVariable    = "JOB_KEY_HEX"
	tombstoneVariable = "JOB_TOMBSTONE"
	schemaVariable    = "JOB_SCHEMA"
	headerPrefix      = "JOB_HEADER_"
)

// serverVariables say which server the commands of galgo use. Its other variables may hold secrets.
var serverVariables = []string{"GALGO_HOME", "GALGO_CONTEXT", "GALGO_ADDRESS", "GALGO_HTTP_URL", "GALGO_TRANSPORT", "GALGO_TLS", "GALGO_TLS_CA_FILE", "GALGO_TLS_DOMAIN"}

// Inherited returns the part of an environment that jobs get.
func Inherited(environ []string, withCredentials bool) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(v string) bool {
		name, _, _ := strings.Cut(strings.ToUpper(v), "=")
		if strings.HasPrefix(name, "GALGO_") || strings.HasPrefix(name, "IGGY_") {
			return !withCredentials && !slices.Contains(serverVariables, name)
		}
		return name == keyVariable || name == hexKeyVariable || name == tombstoneVariable || name == schemaVariable || strings.HasPrefix(name, headerPrefix)
	})
}

// Variables describes a message, whose value may have been decoded as a type of a schema. omitted names the variables that are too long, or are headers with a zero byte.
func Variables(queue string, r *galgo.Record, typeName string, attempt uint32) (variables, omitted []string) {
	variables = []string{
		"JOB_TOPIC=" + r.Topic, "JOB_QUEUE=" + queue,
		fmt.Sprint("JOB_PARTITION=", r.Partition), fmt.Sprint("JOB_OFFSET=", r.Offset), fmt.Sprint("JOB_ATTEMPT=", attempt),
	}
	room := variableBytesMax
	add := func(name, value string) {
		if size := len(name) + len(value); size <= room && !strings.Contains(value, "\x00") {
			variables, room = append(variables, name+"="+value), room-size
		} else {
			omitted = append(omitted, name)
		}
	}
	if typeName != "" {
		add(schemaVariable, typeName)
	}
	if r.Tombstone {
		add(tombstoneVariable, "1")
	}
	if bytes.IndexByte(r.Key, 0) >= 0 {
		add(hexKeyVariable, hex.EncodeToString(r.Key))
	} else if r.Key != nil {
		add(keyVariable, string(r.Key))
	}
	for _, h := range r.Headers {
		add(headerPrefix+variableNameOf(h.Name), string(h.Value))
	}
	return variables, omitted
}

// Collisions returns the names of the headers that share their variable, and their header of a request, with one of another name.
func Collisions(r *galgo.Record) (names []string) {
	first, listed := map[string]string{}, map[string]bool{}
	for _, h := range r.Headers {
		variable := variableNameOf(h.Name)
		other, taken := first[variable]
		if !taken {
			first[variable] = h.Name
		} else if other != h.Name {
			for _, name := range []string{other, h.Name} {
				if !listed[name] {
					names, listed[name] = append(names, name), true
				}
			}
		}
	}
	return names
}

func variableNameOf(header string) string {
	return strings.Map(inVariableName, strings.ToUpper(header))
}

func inVariableName(r rune) rune {
	if 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' {
		return r
	}
	return '_'
}
