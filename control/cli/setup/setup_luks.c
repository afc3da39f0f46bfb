/*
 * LUKS2 under the data disk of `quorate setup`. This file only plans.
 *
 * The disk's passphrase is a random recovery key, which commands read from their standard input.
 * At a boot, a copy of it in a key file unlocks the disk, or the TPM does. Key files are named
 * after their disks and never removed. A new disk gets the data disk's label last, so one with that
 * label has a file system, and its recovery key has been printed.
 */
#include "control/cli/doctor/machine.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/heap.h"

#include "dataplane/keys/keys.h"

#include <string.h>

#define KEY_FILE "/etc/cryptsetup-keys.d/quorate-%s.key"
#define TPM "/dev/tpmrm0"
#define BY_INPUT "--key-file=/dev/stdin"
#define TEST "cryptsetup open --test-passphrase %s %s"
#define ENROLL "systemd-cryptenroll --unlock-key-file=/dev/stdin "

#define UNIT_TEXT                                                                                  \
	"[Unit]\n"                                                                                 \
	"Description=Quorate, the encryption of its data disk\n"                                   \
	"Documentation=man:quorate(1)\n"                                                           \
	"DefaultDependencies=no\n"                                                                 \
	"IgnoreOnIsolate=yes\n"                                                                    \
	"After=systemd-udevd.service systemd-udev-trigger.service\n"                               \
	"Before=umount.target\n"                                                                   \
	"Conflicts=umount.target\n"                                                                \
	"RequiresMountsFor=/etc/cryptsetup-keys.d\n"                                               \
	"\n"                                                                                       \
	"[Service]\n"                                                                              \
	"Type=oneshot\n"                                                                           \
	"RemainAfterExit=yes\n"                                                                    \
	"ExecStartPre=udevadm wait --timeout=300 /dev/disk/by-uuid/%s%s\n"                         \
	"ExecStart=cryptsetup open %s --allow-discards --perf-no_read_workqueue "                  \
	"--perf-no_write_workqueue /dev/disk/by-uuid/%s " CTL_SETUP_MAPPING "\n"                   \
	"ExecStop=cryptsetup close " CTL_SETUP_MAPPING

struct luks {
	const char *path;
	const char *uuid;
	struct ctl_machine_text key_file;
	bool uses_tpm;
};

/* The option with which cryptsetup unlocks the disk at a boot. */
static struct ctl_machine_text boot_option(const struct luks *luks)
{
	return luks->uses_tpm ? ctl_machine_path("", "--token-only")
			      : ctl_machine_path("", "--key-file=%s", luks->key_file.text);
}

static void plan_enrollment(struct ctl_plan *plan, const struct luks *luks)
{
	if (!luks->uses_tpm) {
		ctl_plan_run(plan, "install -D --mode=600 /dev/stdin %s", luks->key_file.text);
		ctl_plan_run(plan, "sync --file-system %s", luks->key_file.text);
	} else if (ctl_machine_has("", TPM) &&
		   ctl_plan_test(plan, "systemd-cryptenroll --tpm2-device=list")) {
		/* No PCRs: else one firmware update could lock the disks of all nodes. */
		ctl_plan_run(plan, ENROLL "--tpm2-device=" TPM " --tpm2-pcrs= %s", luks->path);
	} else {
		(void)ctl_plan_refuse(
			plan,
			"no TPM is usable: that needs " TPM
			", systemd-cryptenroll and the package tpm2-tools; or use '--unlock file'");
	}
}

static void plan_new(struct ctl_plan *plan, const struct luks *luks)
{
	uint32_t random[8];

	dp_keys_random(random, sizeof(random));
	for (size_t i = 0; i < sizeof(random) / sizeof(random[0]); i++)
		ctl_heap_add(&plan->secret, "%s%08x", i == 0 ? "" : "-", random[i]);
	/* The key has 256 random bits, so a slow hash would only delay each boot. */
	ctl_plan_run(plan,
		     "cryptsetup luksFormat --batch-mode --type=luks2 --pbkdf=pbkdf2 "
		     "--pbkdf-force-iterations=1000 --label=" CTL_SETUP_UNFINISHED
		     " --uuid=%s " BY_INPUT " %s",
		     luks->uuid, luks->path);
	plan_enrollment(plan, luks);
	ctl_plan_run(plan, "cryptsetup open %s %s " CTL_SETUP_UNFINISHED, boot_option(luks).text,
		     luks->path);
	ctl_plan_run(plan, CTL_SETUP_MKFS " /dev/mapper/" CTL_SETUP_UNFINISHED);
	ctl_plan_run(plan, "cryptsetup close " CTL_SETUP_UNFINISHED);
	ctl_plan_reveal(plan, "the recovery key");
	ctl_plan_run(plan, "cryptsetup config --label=" CTL_SETUP_LABEL " %s", luks->path);
}

static void plan_recovery(struct ctl_plan *plan, const struct luks *luks, const char *file)
{
	struct ctl_machine_text key = ctl_machine_read("", "%s", file);

	plan->secret = ctl_heap_print("%s", key.text + strspn(key.text, " \t\r\n"));
	if (plan->secret[0] == '\0') {
		(void)ctl_plan_refuse(plan, "%s is missing, empty or unreadable", file);
	} else if (!ctl_plan_test(plan, TEST, BY_INPUT, luks->path)) {
		(void)ctl_plan_refuse(plan, "%s does not hold the recovery key of %s", file,
				      luks->path);
	}
	/* systemd would take the slot of a previous TPM for this one's, and enroll nothing. */
	if (luks->uses_tpm)
		ctl_plan_run(plan, ENROLL "--wipe-slot=tpm2 %s", luks->path);
	plan_enrollment(plan, luks);
	ctl_plan_run(plan, TEST, boot_option(luks).text, luks->path);
}

bool ctl_setup_luks(struct ctl_plan *plan, const struct ctl_setup_disk_options *options,
		    const char *path, const char *uuid, bool is_new)
{
	struct luks luks = {path, uuid, ctl_machine_path("", KEY_FILE, uuid), false};
	bool has_file = ctl_machine_has("", "%s", luks.key_file.text);

	luks.uses_tpm = options->unlock != NULL ? strcmp(options->unlock, "tpm") == 0
						: !has_file && ctl_machine_has("", TPM);
	if (!ctl_plan_test(plan, "cryptsetup --version"))
		return ctl_plan_refuse(plan, "an encrypted disk needs the package cryptsetup-bin");
	if (luks.uses_tpm && has_file) {
		return ctl_plan_refuse(plan,
				       "%s would still unlock the disk: move it away, and name it "
				       "with --recovery-key",
				       luks.key_file.text);
	}
	ctl_plan_say(plan, "Encryption: LUKS2, unlocked by %s",
		     luks.uses_tpm ? "this machine's TPM"
				   : "a key file; that protects the data disk only apart from the "
				     "system's disk");
	if (is_new) {
		plan_new(plan, &luks);
	} else if (options->recovery_file != NULL) {
		plan_recovery(plan, &luks, options->recovery_file);
	} else if (!ctl_plan_test(plan, TEST, boot_option(&luks).text, path)) {
		return ctl_plan_refuse(
			plan,
			"%s is encrypted, and %s does not unlock it: add '--recovery-key FILE'",
			path, luks.uses_tpm ? "the TPM" : luks.key_file.text);
	}
	return ctl_plan_write(plan, CTL_SETUP_UNITS CTL_SETUP_LUKS_UNIT, UNIT_TEXT, uuid,
			      luks.uses_tpm ? " " TPM : "", boot_option(&luks).text, uuid, uuid,
			      uuid);
}
