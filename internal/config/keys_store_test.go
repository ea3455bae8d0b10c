package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStoreURLsAsPeopleTypeThem(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for typed, want := range map[string]string{
		"s3://bucket":             "s3://bucket",
		" S3://bucket/ ":          "s3://bucket",
		"s3://bucket//a/b/":       "s3://bucket/a/b",
		"file:///mnt/b/":          "file:///mnt/b",
		"FILE:/mnt/b":             "file:///mnt/b",
		"file://localhost/mnt/b":  "file:///mnt/b",
		"file:///mnt/my backups":  "file:///mnt/my%20backups",
		"file:///mnt/my%20backup": "file:///mnt/my%20backup",
		"/mnt/100%/a@b/":          "file:///mnt/100%25/a@b",
		"./backups":               "file://" + dir + "/backups",
		"~/backups":               "file:///home/ann/backups",
		"$HOME/backups":           "file:///home/ann/backups",
	} {
		c, _ := mustLoad(t, LoadInput{Set: []string{"store.url=" + typed}, Env: []string{"HOME=/home/ann"}})
		if u, err := ParseStoreURL(c.Store.URL); err != nil || u.String() != want {
			t.Errorf("%q: got %v, %v, want %s", typed, u, err, want)
		}
	}
}

func TestBadStoreSettingsAreRefusedByCause(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.Symlink(dir, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for settings, want := range map[string]string{
		"store.url=bucket/prefix":                         "begins with / or ./",
		"store.url=gs://bucket":                           "want s3://bucket/prefix",
		"store.url=file://backups":                        "three slashes",
		"store.url=file://ann:s3cret@host/b":              "three slashes",
		"store.url=https://s3.example.com/bucket":         "store.endpoint",
		"store.url=s3://minio:9000/bucket":                "store.endpoint",
		"store.url=s3://b.s3.amazonaws.com/x":             "not a host",
		"store.url=s3://ann:s3cret/x@bucket":              "store.secret_access_key",
		"store.url=s3://ann:s3cret/bucket":                "not a host",
		"store.url=s3://bucket?secret=s3cret":             "store.secret_access_key",
		"store.url=s3://":                                 "3 to 63",
		"store.url=s3://bucket/a/../b":                    "prefix",
		"store.url=s3://bucket/a #nightly":                "comment",
		"store.url=$UNSET/b,backup.interval=1h":           "$UNSET",
		"store.url=./local_data":                          "outside the data directory",
		"store.url=./link/local_data/backups":             "outside the data directory",
		"backup.interval=1h":                              "want store.url",
		"backup.keep_daily=0":                             "want store.url",
		"store.url=/b,backup.keep_last=0":                 "backup.keep_last",
		"store.url=/b,backup.interval=15M":                "want min or month",
		"store.rate=10Mbit/s":                             "want bytes or a size",
		"store.endpoint=minio:9000":                       "https://",
		"store.endpoint=https://ann:s3cret@minio":         "store.secret_access_key",
		"store.endpoint=https://minio/bucket":             "store.url",
		"store.endpoint=http://minio,store.ca_file=a.pem": "store.ca_file",
		"store.addressing=dns":                            "virtual",
		"store.server_side_encryption=true":               "AES256",
		"store.kms_key_id=k":                              "store.server_side_encryption",
		"store.region=EU (Frankfurt)":                     "eu-central-1",
		"store.secret_access_key=s3cret":                  "store.access_key_id",
		"store.access_key_id=s3cret":                      "store.secret_access_key",

		"store.credentials_file=f,store.instance_credentials=true":                      "only one",
		"store.credentials_file=f,store.access_key_id=a,store.secret_access_key=s3cret": "only one",
		"store.url=/b,system.encryption.enabled=true,system.encryption.key_file=k":      "store.key_file",
	} {
		if got := onlyProblem(t, LoadInput{Set: strings.Split(settings, ",")}).Error(); !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %s and no secret", settings, got, want)
		}
	}
}

func TestStoreRateMayBePerSecond(t *testing.T) {
	file := filepath.Join(t.TempDir(), "galgo.toml")
	for _, value := range []string{`"10MB/s"`, `"10 MB /s "`, `"10MB"`, `10_000_000`} {
		if err := os.WriteFile(file, []byte("[store]\nrate = "+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, _ := mustLoad(t, LoadInput{File: file}); c.Store.Rate != 10e6 {
			t.Errorf("%s: got %v", value, c.Store.Rate)
		}
	}
	if c, _ := mustLoad(t, LoadInput{Env: []string{"GALGO_STORE_RATE=10MB/s"}}); c.Store.Rate != 10e6 {
		t.Errorf("from a variable: got %v", c.Store.Rate)
	}
}

func FuzzParseStoreURL(f *testing.F) {
	for _, seed := range []string{"s3://bucket/a/", "file:///a%20b", "./a", "S3://b-1.x//y"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if u, err := ParseStoreURL(text); err == nil {
			if again, err := ParseStoreURL(u.String()); err != nil || again != u {
				t.Errorf("%q is %+v, but its URL %q is %+v, %v", text, u, u.String(), again, err)
			}
		}
	})
}
