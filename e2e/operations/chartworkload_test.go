//go:build linux

package operations

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestWithHelmChartKeepsTheObjectsOfTheLatestRelease(t *testing.T) {
	t.Parallel()
	version := regexp.MustCompile(`(?m)^ *(helm.sh/chart|app.kubernetes.io/version): .*$`)
	objects := func(source, values string, flags ...string) (list []any) {
		text, err := helm(t, append([]string{"template", "kzfast", source, "--values", "kubernetes/" + values,
			"--set", "image.tag=same,clusterKey.existingSecret=key,monitoring.alerts=false,monitoring.dashboard=false"}, flags...)...)
		if err != nil {
			t.Fatal(text)
		}
		if source != chart { // The release's chart writes KAAZING files.
			text = strings.ReplaceAll(text, ` xmlns="http://xmlns.kaazing.org/2016/06/gateway"`, "")
		}
		for document := range strings.SplitSeq(version.ReplaceAllString(text, ""), "\n---\n") {
			var object any
			if err := yaml.Unmarshal([]byte(document+"\n"), &object); err != nil {
				t.Fatal(err)
			}
			list = append(list, object)
		}
		return list
	}
	// --reuse-values leaves out the values that the installed chart lacks.
	reused := []string{"--set", "workload=null,cluster=null,serviceDefaults=null,tls.keepPlaintext=null,service.extraPorts=null"}
	for values, flags := range map[string][]string{"all.yaml": reused, "route.yaml": nil} {
		if got, want := objects(chart, values, flags...), objects(harness.Latest.Source(t)+"/deploy/helm/kzfast", values); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got\n%v\nwant\n%v", values, got, want)
		}
	}
}

// In a rollout, the Service of one revision selects the pods of another.
func TestWithHelmChartLeadsPortsOnlyToTheirProtocol(t *testing.T) {
	t.Parallel()
	const plain, secure, both = "tls.secretName=", "tls.secretName=a", "tls.secretName=a,tls.keepPlaintext=true"
	const common = "workload=Deployment,hosts={gw},httpRoute.enabled=false,tls.terminated=false,service.port=null,"
	for _, tt := range []struct{ service, pod, want string }{
		{both, plain, "[80:8080]"},
		{both, both, "[443:8443 80:8080]"},
		{secure, plain, "[]"},
		{secure, both, "[443:8443]"},
		{plain, secure, "[]"},
	} {
		var routes []string
		pod := rendered[apps.Deployment](t, "deployment.yaml", "--set", common+tt.pod).Spec.Template.Spec
		for _, from := range rendered[core.Service](t, "services.yaml", "--set", common+tt.service).Spec.Ports {
			for _, to := range pod.Containers[0].Ports {
				if from.TargetPort.StrVal == to.Name {
					routes = append(routes, fmt.Sprint(from.Port, ":", to.ContainerPort))
				}
			}
		}
		if fmt.Sprint(routes) != tt.want {
			t.Errorf("%+v: got %v", tt, routes)
		}
	}
}

func TestWithHelmChartChecksInAPodThatIsNoMember(t *testing.T) {
	t.Parallel()
	const set = "checkConfig=true,defaults=1.5,env[0].name=A,env[0].value=b"
	member := rendered[apps.StatefulSet](t, "statefulset.yaml", "--set", set).Spec
	check := rendered[batch.Job](t, "check.yaml", "--set", set).Spec.Template
	if labels.SelectorFromSet(member.Selector.MatchLabels).Matches(labels.Set(check.Labels)) {
		t.Errorf("the Services select the labels %v", check.Labels)
	}
	got, want := check.Spec.Containers[0], member.Template.Spec.Containers[0]
	if got.Image != want.Image || !reflect.DeepEqual(got.Env, want.Env) || !reflect.DeepEqual(got.VolumeMounts, want.VolumeMounts) {
		t.Errorf("the check runs in %+v, and members in %+v", got, want)
	}
}

func TestWithHelmTestNeedsNoLogin(t *testing.T) {
	t.Parallel()
	const login = `acceptOptions.kz:forward\.auth=http://login/`
	for set, want := range map[string]string{
		login:                  "",
		"services[0]." + login: "/second",
		login + `,services[1].acceptOptions.kz:forward\.auth=off`: "/second",
		"services[0].type=http.response":                          "/second",
	} {
		text, err := helm(t, "template", "kzfast", chart, "--set", "services[0].name=first,services[1].name=second,"+set)
		_, rest, _ := strings.Cut(text, "client, ws://kzfast-members.default.svc:8080")
		if got, _, _ := strings.Cut(rest, "]"); err != nil || got != want {
			t.Errorf("--set %s: the test connects to %q (%v), want %q", set, got, err, want)
		}
	}
}
