//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// database is a PostgreSQL server with one table, whose changes Debezium sends to a topic.
type database struct {
	*programRun
	bin     string // the directory of its programs
	port    string
	rounds  int
	changes []string // that the topic must have: "OPERATION ID VERSION"
}

const (
	databaseRows = 100
	nobody       = 65534
)

func (p *programRun) startDatabase() *database {
	postgres, err := exec.LookPath("postgres")
	if err != nil {
		p.failf("this scenario needs PostgreSQL; add the directory of its programs to PATH: %w", err)
	}
	postgres, err = filepath.EvalSymlinks(postgres)
	p.check(err)
	db := &database{programRun: p, bin: filepath.Dir(postgres), port: fmt.Sprint(p.freePort())}

	// PostgreSQL refuses to run as root, and another user may be unable to enter the scenario's directory.
	data, err := os.MkdirTemp("", "galgo-postgres-")
	p.check(err)
	p.cleanup(func() { os.RemoveAll(data) })
	var user *syscall.Credential
	if os.Getuid() == 0 {
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
		p.check(os.Chown(data, nobody, nobody))
	}
	command := func(name string, args ...string) *exec.Cmd {
		cmd := p.command(append([]string{filepath.Join(db.bin, name), "-D", data}, args...)...)
		cmd.Dir, cmd.SysProcAttr.Credential = data, user
		return cmd
	}
	p.execute("initdb", command("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--no-locale", "--encoding=UTF8"))
	server := p.serve("postgres", command("postgres", "-h", "127.0.0.1", "-p", db.port, "-k", "", "-c", "wal_level=logical", "-c", "fsync=off"))
	p.cleanup(func() { // unlike a kill, an immediate shutdown frees its shared memory
		server.mayEnd.Store(true)
		server.cmd.Process.Signal(syscall.SIGQUIT)
		<-server.ended
	})
	server.await("PostgreSQL has started", "ready to accept connections")

	db.query(fmt.Sprintf("create table users (id int primary key, version int); insert into users select generate_series(0, %d), 0", databaseRows-1))
	for id := range databaseRows {
		db.changes = append(db.changes, fmt.Sprint("r ", id, " 0"))
	}
	return db
}

func (db *database) query(sql string) {
	db.execute("psql", db.command(filepath.Join(db.bin, "psql"), "-X", "-h", "127.0.0.1", "-p", db.port, "-U", "postgres", "-c", sql))
}

func (db *database) connectorConfig() object {
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	return object{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput", "topic.prefix": "db", "poll.interval.ms": "100",
		"database.hostname": "127.0.0.1", "database.port": db.port, "database.user": "postgres", "database.dbname": "postgres",
		"key.converter": converter, "key.converter.schemas.enable": "false", "value.converter": converter, "value.converter.schemas.enable": "false",
	}
}

// change deletes a row, updates one and inserts one.
func (db *database) change() {
	db.rounds++
	n := db.rounds
	db.query(fmt.Sprintf("delete from users where id = %d; update users set version = %[1]d where id = 0; insert into users values (%d, 0)", n, databaseRows+n))
	db.changes = append(db.changes, fmt.Sprint("d ", n, " 0"), fmt.Sprint("tombstone ", n, " 0"), fmt.Sprint("u 0 ", n), fmt.Sprint("c ", databaseRows+n, " 0"))
}

// awaitChanges waits until the topic has each change once and in order, and the worker has stored the position of the last.
func (db *database) awaitChanges(w *worker) {
	var position int64
	db.eventually("Debezium's topic has each change once", func() error {
		records, _, err := db.galgo.read("db.public.users")
		if err != nil {
			return err
		}
		var got []string
		for _, r := range records {
			var key struct{ ID int }
			value := struct {
				Op     string
				After  struct{ Version int }
				Source struct{ LSN int64 }
			}{Op: "tombstone"}
			db.check(json.Unmarshal(r.Key, &key))
			if r.Value != nil {
				db.check(json.Unmarshal(r.Value, &value))
			}
			got, position = append(got, fmt.Sprintf("%s %d %d", value.Op, key.ID, value.After.Version)), value.Source.LSN
		}
		return sameLines(got, db.changes)
	})
	w.awaitOffset("database", "lsn", position)
}
