//go:build linux

package availability

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Pod is what the Helm chart gives the container of a member.
type Pod struct {
	Config             string   // the text of member.xml
	Args, Env, PreStop []string // PreStop lacks the name of the program.
}

// A manifest has the fields of the chart's ConfigMap and StatefulSet that make up a container.
type manifest struct {
	Data map[string]string
	Spec struct {
		Template struct {
			Spec struct {
				Containers []struct {
					Args      []string
					Env       []struct{ Name, Value string }
					Lifecycle struct {
						PreStop struct{ Exec struct{ Command []string } }
					}
				}
			}
		}
	}
}

// RenderPod renders the chart in the source tree root with helm's flags, for a pod at ip. mount replaces the paths of
// its volumes. The test is skipped if Helm is missing.
func RenderPod(t *testing.T, root, ip string, mount *strings.Replacer, flags ...string) Pod {
	t.Helper()
	programs, err := harness.KubernetesPrograms()
	if err != nil {
		t.Skip(err)
	}
	rendered := harness.Output(t, exec.Command(filepath.Join(programs, "helm"), append([]string{"template", "kzfast", filepath.Join(root, "deploy/helm/kzfast"),
		"--show-only", "templates/configmap.yaml", "--show-only", "templates/statefulset.yaml"}, flags...)...))
	var parts manifest
	for document := range strings.SplitSeq(mount.Replace(rendered), "\n---\n") {
		if err := yaml.Unmarshal([]byte(document), &parts); err != nil {
			t.Fatal(err)
		}
	}
	spec := parts.Spec.Template.Spec.Containers[0]
	pod := Pod{Config: parts.Data["member.xml"], Args: spec.Args, PreStop: spec.Lifecycle.PreStop.Exec.Command[1:]}
	for _, v := range spec.Env {
		if v.Name == "POD_IP" {
			v.Value = ip
		}
		pod.Env = append(pod.Env, v.Name+"="+v.Value)
	}
	return pod
}
