//go:build linux

package operations

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// kube-proxy drops a node's external traffic once the readiness probe of its terminating pod has failed.
func TestWithHelmChartServesUntilTheLoadBalancerHasNoticed(t *testing.T) {
	t.Parallel()
	const seconds, drainSeconds = 25, 120
	set := fmt.Sprintf("service.externalTrafficPolicy=Local,service.deregistrationSeconds=%d", seconds)
	pod := rendered[apps.StatefulSet](t, "statefulset.yaml", "--set", set).Spec.Template.Spec
	container := pod.Containers[0]
	if probe := container.ReadinessProbe; (probe.FailureThreshold-1)*probe.PeriodSeconds < seconds {
		t.Errorf("the probe can fail before the load balancer has noticed: %+v", probe)
	}
	config := rendered[core.ConfigMap](t, "configmap.yaml", "--set", set).Data["member.xml"]
	if !strings.Contains(config, "<kz:drain.linger>25s<") || !slices.Contains(container.Env, core.EnvVar{Name: "KZFAST_DRAIN_LINGER", Value: "25s"}) {
		t.Errorf("the linger is not set: %v\n%s", container.Env, config)
	}
	if preStop := container.Lifecycle.PreStop.Exec.Command; !slices.Contains(preStop, "145s") || *pod.TerminationGracePeriodSeconds != drainSeconds+seconds+45 {
		t.Errorf("got %v and a grace period of %d s", preStop, *pod.TerminationGracePeriodSeconds)
	}
	if probe := rendered[apps.StatefulSet](t, "statefulset.yaml").Spec.Template.Spec.Containers[0].ReadinessProbe; probe.FailureThreshold != 0 {
		t.Errorf("without the value, the probe has changed: %+v", probe)
	}
}

// The API server requires progressDeadlineSeconds, which defaults to 600, to exceed minReadySeconds: see
// ValidateDeploymentSpec in Kubernetes' pkg/apis/apps/validation.
func TestWithHelmChartLeavesARolloutItsTenMinutes(t *testing.T) {
	t.Parallel()
	for _, seconds := range []int32{0, 600} {
		spec := rendered[apps.Deployment](t, "deployment.yaml", "--set", fmt.Sprintf("workload=Deployment,service.deregistrationSeconds=%d", seconds)).Spec
		deadline := int32(600)
		if spec.ProgressDeadlineSeconds != nil {
			deadline = *spec.ProgressDeadlineSeconds
		}
		if deadline != 600+seconds || deadline <= spec.MinReadySeconds {
			t.Errorf("deregistrationSeconds %d: the deadline is %d s, and minReadySeconds %d", seconds, deadline, spec.MinReadySeconds)
		}
	}
}
