package dev

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/sys/freeport"
)

const (
	probePath     = "/ready"
	probeBytesMax = 16 << 10
	probersMax    = 1024
)

// portMap implements kafka.PortMap. Testcontainers chooses a port after the start, and then asks it over HTTP until the
// service is ready. The Host of that request is the address to advertise to the clients that come the same way.
type portMap struct {
	cfg *config.Config
	// isPublished reports whether a client comes through a published port of a container; it may be nil.
	isPublished func(remote netip.Addr) bool

	mu     sync.Mutex
	dialed map[netip.Addr]string // by the source of the probe
}

func addrPortOf(a net.Addr) netip.AddrPort {
	at, _ := netip.ParseAddrPort(a.String())
	return at
}

// Outside implements kafka.PortMap.
func (m *portMap) Outside(local, remote net.Addr) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	own, source := addrPortOf(local), addrPortOf(remote).Addr()
	switch dialed, probed := m.dialed[source]; {
	case probed:
		return dialed
	case m.isPublished != nil && (source == own.Addr() || m.isPublished(source)):
		// Docker Desktop has no route to the container's own address, and rootless Podman connects from it.
		return freeport.Loopback(int(own.Port()))
	}
	return local.String()
}

// Probe implements kafka.PortMap.
func (m *portMap) Probe(in *bufio.Reader, conn net.Conn) {
	status, text := http.StatusBadRequest, "this is not an HTTP request"
	if r, err := http.ReadRequest(bufio.NewReader(io.LimitReader(in, probeBytesMax))); err == nil {
		status, text = m.learn(r, addrPortOf(conn.RemoteAddr()).Addr())
	}
	response := http.Response{
		StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Close: true, Body: io.NopCloser(strings.NewReader(text + "\n")), ContentLength: int64(len(text) + 1),
		Header: http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "X-Content-Type-Options": {"nosniff"}},
	}
	response.Write(conn) // The client repeats a probe that fails.
}

func (m *portMap) learn(r *http.Request, source netip.Addr) (status int, text string) {
	host, port, _ := net.SplitHostPort(r.Host)
	number, err := strconv.ParseUint(port, 10, 16)
	switch {
	case r.URL.Path != probePath:
		return http.StatusNotFound, "this port speaks Kafka's protocol, and of HTTP only GET " + probePath
	case strings.HasPrefix(r.UserAgent(), "Mozilla/") || r.Header.Get("Sec-Fetch-Site") != "" || httpapi.NewOriginGuard(m.cfg).Check(r) != nil:
		return http.StatusForbidden, "a web page may not choose where Kafka's clients are sent; use a program such as curl"
	case err != nil || number == 0 || config.CheckHost(host) != nil:
		return http.StatusBadRequest, fmt.Sprintf("Host %q: want the host:port that Kafka's clients dial", r.Host)
	}
	self, _ := m.cfg.Cluster.Self()
	if _, advertised := m.cfg.KafkaEndpoint(config.Member{Ports: self.Ports}, r.Host); advertised != int(number) {
		return http.StatusConflict, fmt.Sprintf("Kafka's clients are sent to port %d, not %d, because of --nodes or kafka.advertised_address; publish each port under that number", advertised, number)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.dialed[source]; !known && len(m.dialed) >= probersMax {
		return http.StatusServiceUnavailable, fmt.Sprintf("galgo dev keeps the addresses of at most %d machines; set kafka.advertised_address", probersMax)
	}
	m.dialed[source] = r.Host
	return http.StatusOK, "ready for Kafka's clients"
}
