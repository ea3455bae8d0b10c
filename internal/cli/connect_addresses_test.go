package cli

import (
	"net"
	"testing"

	"galgo/client/galgotest"
)

func TestWithPorts(t *testing.T) {
	for list, want := range map[string]string{
		"": "", "a:1": "a:1", "a": "a:8090", "a:": "a:8090", " a , b:2,": "a:8090,b:2", "::1": "[::1]:8090", "[::1]": "[::1]:8090", "[::1]:3": "[::1]:3", "10.0.0.1": "10.0.0.1:8090",
	} {
		if got := withPorts(list, "8090"); got != want {
			t.Errorf("%q is %q, want %q", list, got, want)
		}
	}
}

// closedPort is an address of this machine at which nobody listens.
func closedPort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func TestSeveralAddresses(t *testing.T) {
	t.Parallel()
	addr := galgotest.Start(t).Addr()
	list := closedPort(t) + "," + addr
	home := "GALGO_HOME=" + t.TempDir()
	must(t, []string{home}, "me -a "+list)
	must(t, []string{home}, "me --address "+list)
	must(t, []string{home, "GALGO_ADDRESS=" + list}, "me")
	must(t, []string{home}, "context create here -a "+list)
	must(t, []string{home}, "context use here")
	must(t, []string{home}, "me")
	wantExit(t, []string{home}, "me -a "+closedPort(t)+","+closedPort(t), ExitUnreachable)
}

// A user who has chosen a context may believe that it applies.
func TestVariableThatWinsIsNamed(t *testing.T) {
	t.Parallel()
	addr, other := galgotest.Start(t).Addr(), closedPort(t)
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + addr}
	must(t, environ, "context create prod -a "+other)
	wantExit(t, environ, "context use prod", ExitOK, "GALGO_ADDRESS is set, and takes precedence")
	wantExit(t, environ, "me", ExitOK, "Connecting to "+addr+", set by GALGO_ADDRESS; context prod is "+other)
}

// A server that closes the connection gets another hint than one that is not running.
func TestServerThatHangsUp(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close()
		}
	}()
	environ := []string{"GALGO_HOME=" + t.TempDir()}
	wantExit(t, environ, "me -a "+l.Addr().String(), ExitUnreachable, "The server closed the connection", "--tls")
	l.Close()
	wantExit(t, environ, "me -a "+l.Addr().String(), ExitUnreachable, "Is a server running there?")
}

func TestAnyTwoAddressesThatDifferAreNamed(t *testing.T) {
	t.Parallel()
	addr, other := galgotest.Start(t).Addr(), closedPort(t)
	home := "GALGO_HOME=" + t.TempDir()
	wantExit(t, []string{home, "GALGO_ADDRESS=" + other}, "ping -a "+addr, ExitOK, "Connecting to "+addr+", set by the command line; GALGO_ADDRESS is "+other)
	if r := must(t, []string{home, "GALGO_ADDRESS=" + addr + ","}, "ping -a "+addr); r.stderr != "" {
		t.Errorf("the same address in two spellings: %s", r.stderr)
	}
	must(t, []string{home}, "context create prod -a "+other)
	must(t, []string{home}, "context use prod")
	wantExit(t, []string{home}, "me -a "+addr, ExitOK, "Connecting to "+addr+", set by the command line; context prod is "+other)
}

func TestInvalidAddress(t *testing.T) {
	for _, address := range []string{"tcp://127.0.0.1:8090", "127.0.0.1:80900", "8090"} {
		err := checkAddress(withPorts(address, "8090"))
		if exitOf(err) != ExitUsage {
			t.Errorf("%s: %v, want the forms of an address", address, err)
		}
	}
}
