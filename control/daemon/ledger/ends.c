#include "control/daemon/ledger/ends.h"

void ctl_ends_note(struct ctl_ends *ends, qr_ns heard, uint64_t next)
{
	struct ctl_end *end = &ends->minutes[heard / QR_MINUTE % CTL_ENDS_MINUTES];

	if (end->heard == 0 || end->heard / QR_MINUTE != heard / QR_MINUTE)
		*end = (struct ctl_end){.heard = heard, .next = next};
}

uint64_t ctl_ends_young(const struct ctl_ends *ends, qr_ns now)
{
	uint64_t next = UINT64_MAX;

	for (unsigned i = 0; i < CTL_ENDS_MINUTES; i++) {
		const struct ctl_end *end = &ends->minutes[i];

		if (end->heard != 0 && now < end->heard + CTL_ENDS_MINUTES * QR_MINUTE &&
		    end->next < next)
			next = end->next;
	}
	return next;
}
