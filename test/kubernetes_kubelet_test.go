//go:build linux

package test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"
)

// kubeObject has the fields of ConfigMaps, Services, StatefulSets and Jobs that decide how pods run.
type kubeObject struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		ClusterIP, ServiceName, PodManagementPolicy string
		PublishNotReadyAddresses                    bool
		Replicas                                    int
		Selector                                    map[string]any
		Template                                    struct {
			Metadata struct{ Labels map[string]any }
			Spec     podSpec
		}
	}
}

type podSpec struct {
	SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup int }
	Containers      [1]struct {
		Args  []string
		Env   []podVariable
		Ports []struct {
			Name          string
			ContainerPort int
		}
		VolumeMounts                  []struct{ Name, MountPath string }
		LivenessProbe, ReadinessProbe podProbe
	}
	Volumes []struct {
		Name      string
		ConfigMap struct{ Name string }
		Secret    struct {
			SecretName  string
			DefaultMode os.FileMode
		}
	}
}

type podProbe struct{ HTTPGet struct{ Path, Port string } }

type podVariable struct {
	Name, Value string
	ValueFrom   map[string]struct { // by the kind of source
		Name, Key, FieldPath string
		Optional             bool
	}
}

func parseKubeObjects(t *testing.T, text string) (all []kubeObject) {
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var tree any
		err := d.Decode(&tree)
		if errors.Is(err, io.EOF) {
			return all
		}
		var o kubeObject
		b, jsonErr := json.Marshal(tree) // JSON finds the fields without tags
		failOnAny(t, err, jsonErr, json.Unmarshal(b, &o))
		all = append(all, o)
	}
}

const podNamespace = "shop"

// kubelet runs the pods of a StatefulSet as Kubernetes does. Hosts files stand for the cluster's DNS.
type kubelet struct {
	t                   *testing.T
	net                 *network
	set                 kubeObject
	spec                podSpec
	secrets, configMaps map[string]map[string]string
	volumes             map[string]string // directories of Secrets and ConfigMaps
	pods                []*pod
	image               string // the program of the pods that start next; "": this release
	noIndexLabel        bool   // as in older releases of Kubernetes
}

type pod struct {
	*daemon
	index     int
	name      string
	claim     string // the directory of its volume
	hosts     string // its /etc/hosts
	host      *host
	container podContainer
}

func newKubelet(t *testing.T, manifests string, secrets map[string]map[string]string) *kubelet {
	k := &kubelet{t: t, net: networkOrSkip(t, 0), secrets: secrets, configMaps: map[string]map[string]string{}, volumes: map[string]string{}}
	k.apply(manifests)
	return k
}

// apply stores the objects, and adds or drops pods. It starts and stops none.
func (k *kubelet) apply(manifests string) {
	t, services := k.t, map[string]kubeObject{}
	for _, o := range parseKubeObjects(t, manifests) {
		switch o.Kind {
		case "StatefulSet":
			k.set, k.spec = o, o.Spec.Template.Spec
		case "ConfigMap":
			k.configMaps[o.Metadata.Name] = o.Data
		case "Service":
			services[o.Metadata.Name] = o
		}
	}
	set := k.set.Spec
	if s := services[set.ServiceName].Spec; s.ClusterIP != "None" || !s.PublishNotReadyAddresses || !maps.Equal(s.Selector, set.Template.Metadata.Labels) {
		t.Fatal("pods that are not ready would have no names")
	}
	if set.PodManagementPolicy != "Parallel" {
		t.Fatal("the second pod would wait until the first is ready")
	}
	for _, v := range k.spec.Volumes {
		k.volumes[v.Name] = cmp.Or(k.volumes[v.Name], t.TempDir())
	}
	k.project()
	for i := len(k.pods); i < set.Replicas; i++ {
		k.pods = append(k.pods, &pod{index: i, name: fmt.Sprint(k.set.Metadata.Name, "-", i), claim: k.newClaim(), hosts: filepath.Join(t.TempDir(), "hosts")})
	}
	k.pods = k.pods[:set.Replicas]
}

// runHook runs the Job of the manifests to its end, at the address of the last pod.
func (k *kubelet) runHook(manifests string) (string, error) {
	objects, p := parseKubeObjects(k.t, manifests), k.pods[len(k.pods)-1]
	job := slices.IndexFunc(objects, func(o kubeObject) bool { return o.Kind == "Job" })
	if job < 0 {
		k.t.Fatal("the manifests have no hook")
	}
	return p.host.output(k.containerOf(p, objects[job].Spec.Template.Spec).command())
}

// newClaim makes what a new ext4 volume is under fsGroup.
func (k *kubelet) newClaim() string {
	dir := k.t.TempDir()
	failOnAny(k.t, os.Chown(dir, 0, k.spec.SecurityContext.FSGroup), os.Chmod(dir, 0o775|os.ModeSetgid), os.Mkdir(dir+"/lost+found", 0o700))
	return dir
}

// project writes Secrets and ConfigMaps to their volumes. Each key is a link through the link ..data, which
// changes all of them at once.
func (k *kubelet) project() {
	for _, v := range k.spec.Volumes {
		dir, data := k.volumes[v.Name], k.configMaps[v.ConfigMap.Name]
		if data == nil {
			data = k.secrets[v.Secret.SecretName]
		}
		version, err := os.MkdirTemp(dir, "..version")
		failOnAny(k.t, err, os.Chmod(dir, 0o755), os.Chmod(version, 0o755))
		for key, text := range data {
			file := filepath.Join(version, key)
			failOnAny(k.t, os.WriteFile(file, []byte(text), 0o600), os.Chown(file, 0, k.spec.SecurityContext.FSGroup), os.Chmod(file, cmp.Or(v.Secret.DefaultMode, 0o644)))
			if err := os.Symlink("..data/"+key, filepath.Join(dir, key)); !errors.Is(err, os.ErrExist) {
				failOnAny(k.t, err)
			}
		}
		failOnAny(k.t, os.Symlink(filepath.Base(version), dir+"/..new"), os.Rename(dir+"/..new", dir+"/..data"))
	}
}

// create gives pods addresses that no pod has had.
func (k *kubelet) create(pods ...*pod) {
	for _, p := range pods {
		failOnAny(k.t, k.net.plug(len(k.net.hosts)), os.WriteFile(p.hosts, nil, 0o644))
		p.host = k.net.hosts[len(k.net.hosts)-1]
	}
}

func (k *kubelet) domain() string {
	return k.set.Spec.ServiceName + "." + podNamespace + ".svc.cluster.local"
}

// publish lets all pods resolve the present addresses of all.
func (k *kubelet) publish() {
	var text []byte
	for _, p := range k.pods {
		text = fmt.Appendf(text, "%s %s.%s\n", p.host.ip, p.name, k.domain())
	}
	for _, p := range k.pods {
		failOnAny(k.t, os.WriteFile(p.hosts, text, 0o644))
	}
}

// start starts the containers of pods, from an image that has nothing but the program.
func (k *kubelet) start(pods ...*pod) {
	for _, p := range pods {
		p.container = k.containerOf(p, k.spec)
		p.daemon = startDaemon(k.t, &p.host.namespace, p.container.command())
	}
}

func (k *kubelet) containerOf(p *pod, of podSpec) podContainer {
	spec, user := of.Containers[0], of.SecurityContext
	c := podContainer{
		Root: k.t.TempDir(), Hostname: p.name, User: user.RunAsUser, Group: user.RunAsGroup, FSGroup: user.FSGroup,
		Mounts: map[string]string{"/usr/bin/galgo": cmp.Or(k.image, binary), "/etc/hosts": p.hosts, "/proc": "/proc"}, Args: []string{"/usr/bin/galgo"},
	}
	for _, m := range spec.VolumeMounts {
		c.Mounts[m.MountPath] = cmp.Or(k.volumes[m.Name], p.claim)
	}
	var known []string
	expand := func(text string) string { return strings.NewReplacer(known...).Replace(text) }
	for _, v := range spec.Env {
		value := cmp.Or(expand(v.Value), k.valueFrom(p, v))
		c.Env, known = append(c.Env, v.Name+"="+value), append(known, "$("+v.Name+")", value)
	}
	for _, arg := range spec.Args {
		c.Args = append(c.Args, expand(arg))
	}
	return c
}

func (k *kubelet) valueFrom(p *pod, v podVariable) (value string) {
	index := fmt.Sprint(p.index)
	if k.noIndexLabel {
		index = ""
	}
	for kind, ref := range v.ValueFrom {
		source := map[string]map[string]string{
			"secretKeyRef": k.secrets[ref.Name], "configMapKeyRef": k.configMaps[ref.Name],
			"fieldRef": {"metadata.name": p.name, "metadata.namespace": podNamespace, "metadata.labels['apps.kubernetes.io/pod-index']": index,
				"metadata.labels['topology.kubernetes.io/zone']": ""},
		}[kind]
		var found bool
		if value, found = source[cmp.Or(ref.Key, ref.FieldPath)]; !found && !ref.Optional {
			k.t.Fatalf("%s: there is no %s %+v", v.Name, kind, ref)
		}
	}
	return value
}

// delete sends SIGTERM to pods, wants an orderly stop, and takes their addresses away.
func (k *kubelet) delete(pods ...*pod) {
	k.t.Helper()
	for _, p := range pods {
		failOnAny(k.t, p.cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, p := range pods {
		until(k.t, p.name+" ends", p.cmd.Ended)
		if !p.cmd.ProcessState.Success() || strings.Contains(p.log(), "shutdown timed out") {
			k.t.Fatalf("%s did not stop in order: %v", p.name, p.cmd.ProcessState)
		}
		failOnAny(k.t, p.host.unplug())
	}
}

func (k *kubelet) live(p *pod) bool  { return k.probe(p, k.spec.Containers[0].LivenessProbe) }
func (k *kubelet) ready(p *pod) bool { return k.probe(p, k.spec.Containers[0].ReadinessProbe) }

func (k *kubelet) probe(p *pod, probe podProbe) bool {
	p.mustRun(k.t)
	ports := map[string]int{}
	for _, port := range k.spec.Containers[0].Ports {
		ports[port.Name] = port.ContainerPort
	}
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return k.net.dial(ctx, address) }
	c := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	r, err := c.Get(fmt.Sprintf("http://%s:%d%s", p.host.ip, ports[probe.HTTPGet.Port], probe.HTTPGet.Path))
	if err != nil {
		return false
	}
	r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// exec is kubectl exec of a command of galgo.
func (p *pod) exec(line string) (string, error) {
	c := p.container
	c.Args = append([]string{c.Args[0]}, strings.Fields(line)...)
	return p.host.output(c.command())
}
