//go:build linux

package operations

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/metrics"
)

const chart = "../deploy/helm/kzfast"

// helm runs it, and answers what it prints.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	programs, err := harness.KubernetesPrograms()
	if err != nil {
		t.Skip(err)
	}
	out, err := exec.Command(filepath.Join(programs, "helm"), args...).Output()
	if failed, ok := err.(*exec.ExitError); ok {
		return string(failed.Stderr), err
	}
	return string(out), err
}

// Whatever the values, the chart makes objects without a field that Kubernetes does not know, and a
// configuration without a fault.
func TestWithHelmChart(t *testing.T) {
	t.Parallel()
	for name, values := range map[string][]string{
		"nothing set": nil,
		"all set":     {"--values", "kubernetes/all.yaml"},
		"TLS ahead":   {"--set", "tls.terminated=true,hosts={gw.example.com},service.type=ClusterIP"},
		"route":       {"--values", "kubernetes/route.yaml"},
		"Deployment":  {"--values", "kubernetes/deployment.yaml"},
		"both":        {"--values", "kubernetes/all.yaml", "--set", "workload=Both"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out, err := helm(t, append([]string{"lint", "--strict", chart}, values...)...); err != nil {
				t.Error(out)
			}
			text, err := helm(t, append([]string{"template", "kzfast", chart}, values...)...)
			if err != nil {
				t.Fatal(text)
			}
			if version := strings.Fields(harness.Output(t, exec.Command(harness.Kzfast(t), "version")))[1]; !strings.Contains(text, "image: kzfast:"+version+"\n") {
				t.Errorf("the program is %s, and Chart.yaml has another appVersion", version)
			}
			found := make(map[string]bool)
			var config core.ConfigMap
			for _, object := range strings.Split(text, "\n---\n") {
				var kind meta.TypeMeta
				if err := yaml.Unmarshal([]byte(object), &kind); err != nil {
					t.Fatalf("%v in:\n%s", err, object)
				}
				into := map[string]any{
					"ConfigMap": new(core.ConfigMap), "Secret": new(core.Secret), "Service": new(core.Service), "Pod": new(core.Pod),
					"Deployment": new(apps.Deployment), "Job": new(batch.Job),
					"StatefulSet": new(apps.StatefulSet), "PodDisruptionBudget": new(policy.PodDisruptionBudget),
					"HorizontalPodAutoscaler": new(autoscaling.HorizontalPodAutoscaler), "NetworkPolicy": new(networking.NetworkPolicy),
					"ServiceMonitor": new(monitoring.ServiceMonitor), "PrometheusRule": new(monitoring.PrometheusRule), "HTTPRoute": new(gatewayapi.HTTPRoute),
				}[kind.Kind]
				if into == nil {
					t.Fatalf("an object of an unknown kind:\n%s", object)
				}
				if err := yaml.UnmarshalStrict([]byte(object), into); err != nil {
					t.Errorf("%v in:\n%s", err, object)
				}
				if c, ok := into.(*core.ConfigMap); ok && c.Name == "kzfast" {
					config = *c
				}
				found[kind.Kind] = true
			}
			if want := map[string]int{"nothing set": 7, "all set": 10, "TLS ahead": 7, "route": 9, "Deployment": 9, "both": 12}[name]; len(found) != want {
				t.Errorf("%d kinds of objects, want %d: %v", len(found), want, found)
			}
			checkMounted(t, config.Data)
		})
	}
}

// rendered returns the last object of a template, for the values of kubernetes/route.yaml.
func rendered[T any](t *testing.T, template string, flags ...string) (object T) {
	t.Helper()
	text, err := helm(t, append([]string{"template", "kzfast", chart, "--values", "kubernetes/route.yaml", "--show-only", "templates/" + template}, flags...)...)
	if err != nil {
		t.Fatal(text)
	}
	if err := yaml.UnmarshalStrict([]byte(text[strings.LastIndex(text, "---\n"):]), &object); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return object
}

func TestWithHelmChartRoutesToItsService(t *testing.T) {
	t.Parallel()
	route, service := rendered[gatewayapi.HTTPRoute](t, "httproute.yaml").Spec, rendered[core.Service](t, "services.yaml")
	if !slices.Equal(route.Hostnames, []gatewayapi.Hostname{"gw.example.com"}) || route.ParentRefs[0].Name != "public" || *route.Rules[0].Matches[0].Path.Value != "/" {
		t.Errorf("the route is %+v", route)
	}
	if to, port := route.Rules[0].BackendRefs[0], service.Spec.Ports[0]; string(to.Name) != service.Name || *to.Port != port.Port || *port.AppProtocol != "kubernetes.io/ws" {
		t.Errorf("the route leads to %+v, and the service %s has %+v", to, service.Name, port)
	}
}

// A Gateway that has terminated TLS sends plain HTTP with the public host to the pod's port for clients.
func TestWithHelmChartServesClientsOfAGateway(t *testing.T) {
	t.Parallel()
	config := rendered[core.ConfigMap](t, "configmap.yaml").Data["member.xml"]
	port := rendered[apps.StatefulSet](t, "statefulset.yaml").Spec.Template.Spec.Containers[0].Ports[0]
	lab, dir := harness.NewLab(t, 1), harness.TestFolder(t)
	run(t, dir, harness.Kzfast(t), "keys", "--make", "cluster.key")
	file := filepath.Join(dir, "member.xml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(config, "/etc/kzfast-key", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	argv := lab.Command(0, harness.HostsFile(t, dir, "10.77.0.1 kzfast-members"), "env", "POD_IP=10.77.0.1", harness.Kzfast(t), "-config", file)
	harness.Start(t, dir, "pod", nil, argv...).WaitFor(harness.Started, 0, harness.Patience)
	c, err := harness.Open(lab.Inside(0), "10.77.0.1:"+harness.Itoa(int(port.ContainerPort)), "ws://gw.example.com/echo")
	if err != nil {
		t.Fatalf("port %d (%s): %v", port.ContainerPort, port.Name, err)
	}
	_ = c.Close()
}

func TestWithHelmChartScalesBySessions(t *testing.T) {
	t.Parallel()
	targets := rendered[autoscaling.HorizontalPodAutoscaler](t, "availability.yaml").Spec.Metrics
	if len(targets) != 1 || targets[0].Pods.Metric.Name != metrics.ClientSessions.Name || targets[0].Pods.Target.AverageValue.Value() != 1_000_000 {
		t.Errorf("the autoscaler follows %+v", targets)
	}
}

func TestWithHelmChartScalesDownAsFastAsPodsDrain(t *testing.T) {
	t.Parallel()
	for drain, want := range map[string]int32{"30": 60, "600": 600, "3600": 1800} {
		scaler := rendered[autoscaling.HorizontalPodAutoscaler](t, "availability.yaml", "--set", "drainSeconds="+drain)
		if got := scaler.Spec.Behavior.ScaleDown.Policies[0].PeriodSeconds; got != want {
			t.Errorf("drainSeconds %s: a pod goes every %d s, want %d", drain, got, want)
		}
	}
}

// The environment also reaches a configuration of the user's own.
func TestWithHelmChartSetsDrainModeAndDefaultsInThePod(t *testing.T) {
	t.Parallel()
	finish := core.EnvVar{Name: "KZFAST_DRAIN_MODE", Value: "finish"}
	for set, want := range map[string][]core.EnvVar{
		"gateway=null":                {finish},
		`gateway.drain\.mode=gradual`: {{Name: finish.Name, Value: "gradual"}},
		"defaults=1.3":                {finish, {Name: "KZFAST_DEFAULTS", Value: "1.3"}},
	} {
		if got := rendered[apps.StatefulSet](t, "statefulset.yaml", "--set", set).Spec.Template.Spec.Containers[0].Env[1:]; !slices.Equal(got, want) {
			t.Errorf("--set %s: the environment has %v, want %v", set, got, want)
		}
	}
}

// These values need a Gateway or a metrics adapter, which the cluster of TestWithKubernetes lacks.
func TestWithHelmChartTakesTheValuesOfTheManual(t *testing.T) {
	t.Parallel()
	pages := slices.Concat(harness.ReadFile(t, "../docs/kubernetes.md"), harness.ReadFile(t, "../docs/reference/helm-chart.md"))
	blocks := regexp.MustCompile("(?s)"+t.Name()+" -->\\s*```yaml\n(.*?)```").FindAllSubmatch(pages, -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no values for this test")
	}
	for _, block := range blocks {
		file := filepath.Join(t.TempDir(), "values.yaml")
		if err := os.WriteFile(file, block[1], 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := helm(t, "template", "kzfast", chart, "--values", file); err != nil {
			t.Errorf("%s\n%s", block[1], out)
		}
	}
}

// checkMounted has kzfast check a configuration with its files in the places that they have in a pod.
func checkMounted(t *testing.T, files map[string]string) {
	t.Helper()
	dir := harness.TestFolder(t)
	for name, text := range files {
		text = strings.NewReplacer("/etc/kzfast-key", dir, "/etc/kzfast-tls/tls.crt", "gw.example.com.pem", "/etc/kzfast-tls/tls.key", "gw.example.com.pem").Replace(text)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"keys", "--make", "cluster.key"}, {"certs", "--make", "gw.example.com", "alt.example.com", "*.app.example.com"}, {"check", "member.xml"}} {
		cmd := exec.Command(harness.Kzfast(t), args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "POD_IP=10.244.0.2")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s\n%s", args[0], err, out, files["member.xml"])
		}
	}
}

// A value that the chart does not know, or that means nothing, is refused with its name.
func TestWithHelmChartRefuses(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"servces=1":             "'servces' not allowed",
		"hosts={ws://gw/chat}":  "/hosts/0",
		"services[0].name=a<b":  "/services/0/name",
		"config=<a/>":           "add <kz:probe.listen>9001</kz:probe.listen>",
		"services[0].type=smtp": "/services/0/type",

		"tls.secretName=a,tls.keepPlaintext=true,workload=Deployment,hosts={gw:30080}":           "names without a port",
		"tls.secretName=a,tls.keepPlaintext=true,hosts={gw}":                                     "needs workload=Deployment",
		"tls.secretName=a,tls.keepPlaintext=true,workload=Deployment,service.port=80,hosts={gw}": "leave out service.port",

		`gateway.probe\.listen=9002`: "leave probe.listen out",

		"autoscaling.enabled=true,autoscaling.targetCPUUtilizationPercentage=0":             "set targetSessions or",
		"httpRoute.enabled=true,hosts={gw}":                                                 "name your Gateway",
		"httpRoute.enabled=true,httpRoute.parentRefs[0].name=a":                             "list your public names",
		"httpRoute.enabled=true,httpRoute.parentRefs[0].name=a,hosts={gw},tls.secretName=a": "set tls.terminated",
	} {
		if out, err := helm(t, "template", "kzfast", chart, "--set", set); err == nil || !strings.Contains(out, want) {
			t.Errorf("--set %s: %v, want %q in:\n%s", set, err, want, out)
		}
	}
}
