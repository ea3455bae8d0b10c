package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/sys/freeport"
)

// assist runs galgo mcp until the test ends. It returns what calls a tool, and checks that the answer or error has a text.
func assist(t *testing.T, flags string, environ ...string) func(tool, arguments, want string) {
	stdin, toStdin := io.Pipe()
	fromStdout, stdout := io.Pipe()
	status := make(chan int, 1)
	go func() {
		status <- Run(t.Context(), Program{Args: strings.Fields("galgo mcp " + flags), Environ: environ, Stdin: stdin, Stdout: stdout, Stderr: t.Output()})
		stdin.Close()
	}()
	s, err := sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).Connect(t.Context(), &sdk.IOTransport{Reader: fromStdout, Writer: toStdin}, nil)
	noError(t, err)
	t.Cleanup(func() {
		if got := <-status; got != 0 {
			t.Errorf("exit %d", got)
		}
		s.Close()
	})
	return func(tool, arguments, want string) {
		t.Helper()
		result, err := s.CallTool(t.Context(), &sdk.CallToolParams{Name: tool, Arguments: json.RawMessage(arguments)})
		got := fmt.Sprint(err)
		if err == nil {
			got = result.Content[0].(*sdk.TextContent).Text
		}
		if !strings.Contains(got, want) {
			t.Errorf("galgo mcp %s: %s says %s, want %s in it", flags, tool, got, want)
		}
	}
}

const (
	noStreams  = `{"streams":[]}`
	oneMessage = `{"stream": "s", "topic": "t", "messages": [{"text": "a"}]}`
)

func TestMCPOutlivesLoginsAndRestarts(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Take(3)
	noError(t, err)
	address := freeport.Loopback(ports[0])
	call := assist(t, "-a "+address)
	call("send_messages", oneMessage, "unknown tool")
	for _, port := range []int{ports[1], ports[1], ports[2]} { // each start ends all logins
		n := apitest.Start(t, func(c *config.Config) { c.TCP.Address, c.HTTP.Address = address, freeport.Loopback(port) })
		call("list_streams", "{}", noStreams)
		http.DefaultClient.CloseIdleConnections()
		n.Stop()
	}
}

func TestMCPSendsOnceOverTLS(t *testing.T) {
	t.Parallel()
	n := apitest.Start(t)
	n.Do("POST /v1/streams", `{"name": "s"}`).Want(201)
	n.Do("POST /v1/streams/s/topics", `{"name": "t"}`).Want(201)
	target, _ := url.Parse(n.URL)
	var sends atomic.Int32
	proxy := httptest.NewTLSServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ModifyResponse: func(r *http.Response) error {
			if strings.HasSuffix(r.Request.URL.Path, "/messages") && sends.Add(1) == 2 {
				r.StatusCode = http.StatusBadGateway
			}
			return nil
		},
	})
	defer proxy.Close()
	assist(t, "--url "+proxy.URL)("list_streams", "{}", "certificate")
	call := assist(t, "--allow-send --tls-insecure --url "+proxy.URL+"/")
	for offset := range 3 {
		call("send_messages", oneMessage, fmt.Sprint(`"offset":`, offset))
	}
}

func TestMCPKeepsCredentialsFromOthers(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.Header.Get("Authorization") != "" {
			t.Errorf("another program got credentials at %s", r.URL)
		}
		io.WriteString(w, "{}")
	}))
	defer other.Close()
	assist(t, "--url "+other.URL)("list_streams", "{}", "another program")
	wantExit(t, []string{"GALGO_TLS=true"}, "mcp --url "+other.URL, ExitUsage, "https://")
	wantExit(t, nil, "mcp --url "+other.Listener.Addr().String(), ExitUsage, "http://")

	n := apitest.Start(t, func(c *config.Config) { c.TCP.TLS.Enabled = true })
	assist(t, "--tls-insecure -a "+n.Node.Addr().String())("list_streams", "{}", "http.tls.enabled")
	second := startWith(t, func(o *node.Options) { o.Config.HTTP.Enabled = false })
	assist(t, "-a "+second)("list_streams", "{}", "serves no HTTP")
}

func TestMCPPrefersItsVariablesToARememberedLogin(t *testing.T) {
	t.Parallel()
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + apitest.Start(t).Node.Addr().String()}
	wantExit(t, environ, "user create ann secret", ExitOK)
	wantExit(t, environ, "login", ExitOK)
	assist(t, "", environ...)("get_overview", "{}", "problems")
	assist(t, "", append(environ, "GALGO_USERNAME=ann", "GALGO_PASSWORD=secret")...)("get_overview", "{}", "lacks the permission")
	wantExit(t, environ, "mcp", ExitOK) // stdin ends
}

func TestHTTPAddress(t *testing.T) {
	nodes := []client.ClusterNode{{Address: "a", TCP: 1, HTTP: 11}, {Address: "b", TCP: 1, HTTP: 12}, {Address: "b", TCP: 2, HTTP: 13}}
	for address, want := range map[string]string{"b:1": "b:12", "b:2": "b:13", "[::1]:1": "[::1]:11", "a:9": ""} {
		if got, _ := httpAddress(nodes, client.TCP, address); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}
