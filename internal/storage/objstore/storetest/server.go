package storetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/s3store"
	"galgo/internal/sys/freeport"
)

// The bucket and the credentials of every Server.
const (
	Bucket          = "backups"
	AccessKeyID     = "test-access-key"
	SecretAccessKey = "test-secret-key"
)

// Server is an S3 server on loopback with an empty bucket. It ends with the test.
type Server struct{ Endpoint string }

// Settings returns the settings with which galgo reaches the server, each as key=value.
func (s Server) Settings() []string {
	return []string{"store.endpoint=" + s.Endpoint, "store.access_key_id=" + AccessKeyID, "store.secret_access_key=" + SecretAccessKey}
}

// Options returns the options for a prefix in the bucket. They ignore the environment.
func (s Server) Options(prefix string) s3store.Options {
	return s3store.Options{Bucket: Bucket, Prefix: prefix, Endpoint: s.Endpoint, AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey,
		Getenv: func(string) string { return "" }}
}

// SeaweedFS starts that server with room for 64 GB. It skips the test if weed is not installed, unless TEST_S3=required.
func SeaweedFS(t testing.TB) Server {
	dir, ports := prepare(t, "weed", 8)
	// The identity may administer, so its first write creates the bucket.
	identity := fmt.Sprintf(`{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"], "credentials": [{"accessKey": %q, "secretKey": %q}]}]}`,
		AccessKeyID, SecretAccessKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identity), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.ip.bind=127.0.0.1", "-filer", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=1000", "-volume.max=71", "-volume.minFreeSpace=0"}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, ports[2*i]), fmt.Sprintf("-%s.port.grpc=%d", part, ports[2*i+1]))
	}
	t.Cleanup(func() { // The server leaves sockets that are named by its ports.
		for _, port := range ports {
			sockets, _ := filepath.Glob(fmt.Sprintf("/tmp/seaweedfs-*-%d.sock", port))
			for _, socket := range sockets {
				os.Remove(socket)
			}
		}
	})
	return start(t, dir, ports[0], "weed", args...)
}

// Rclone starts rclone serve s3, which has only the basics of the protocol. It skips the test as SeaweedFS does.
func Rclone(t testing.TB) Server {
	dir, ports := prepare(t, "rclone", 1)
	if err := os.MkdirAll(filepath.Join(dir, "data", Bucket), 0o700); err != nil {
		t.Fatal(err)
	}
	return start(t, dir, ports[0], "rclone", "serve", "s3", "data", "--config=", "--addr="+freeport.Loopback(ports[0]), "--auth-key="+AccessKeyID+","+SecretAccessKey)
}

func prepare(t testing.TB, program string, portCount int) (dir string, ports []int) {
	if _, err := exec.LookPath(program); err != nil && os.Getenv("TEST_S3") != "required" {
		t.Skip(err)
	}
	ports, err := freeport.Take(portCount)
	if err != nil {
		t.Fatal(err)
	}
	return t.TempDir(), ports
}

// start runs a server, and waits until it stores an object.
func start(t testing.TB, dir string, port int, program string, args ...string) Server {
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = dir, log, log, []string{"HOME=" + dir, "TMPDIR=" + dir}
	endWithParent(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
	})
	server := Server{"http://" + freeport.Loopback(port)}
	store, err := s3store.New(server.Options(""))
	if err != nil {
		t.Fatal(err)
	}
	for giveUp := time.After(3 * time.Minute); ; {
		if err = probe(t, store); err == nil {
			return server
		}
		select {
		case <-time.After(100 * time.Millisecond):
			continue
		case <-exited:
		case <-giveUp:
		}
		output, _ := os.ReadFile(log.Name())
		t.Fatalf("%s does not store objects: %v\n%s", program, err, output)
	}
}

func probe(t testing.TB, store objstore.Store) error {
	if err := store.Put(t.Context(), "probe", make([]byte, 1<<20)); err != nil {
		return err
	}
	return store.Delete(t.Context(), "probe")
}
