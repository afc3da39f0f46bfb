/* The zone over a real registry. ldns makes each query and reads each reply. */
#include "tests/unit/services/dns/rig.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SECOND 1000000000ull
#define A LDNS_RR_TYPE_A
#define AAAA LDNS_RR_TYPE_AAAA
#define SRV LDNS_RR_TYPE_SRV

static struct ctl_registry *registry;
static struct ctl_dns_zone zone;
static struct ctl_dns_request request; /* all but its bytes, for the next query */
static uint16_t edns_bytes;
static size_t query_bytes, reply_bytes;
static ldns_pkt *reply;

static int set_up(void **state)
{
	(void)state;
	registry = ctl_registry_create();
	rig_zone_init(&zone, registry);
	request = (struct ctl_dns_request){.from = qr_ip_of_v4(0x7f000001), .now = SECOND};
	edns_bytes = 0;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_dns_view_destroy(zone.view);
	ctl_registry_destroy(registry);
	ldns_pkt_free(reply);
	reply = NULL;
	return 0;
}

static enum ctl_dns_result send_bytes(const uint8_t *bytes, size_t size_bytes)
{
	static uint8_t room[CTL_DNS_TCP_MAX];
	enum ctl_dns_result result;

	request.bytes = (struct qr_span){bytes, query_bytes = size_bytes};
	result = ctl_dns_zone_answer(&zone, &request, room, &reply_bytes);
	ldns_pkt_free(reply);
	reply = NULL;
	if (reply_bytes > 0)
		assert_int_equal(ldns_wire2pkt(&reply, room, reply_bytes), LDNS_STATUS_OK);
	return result;
}

static enum ctl_dns_result ask(const char *name, ldns_rr_type type)
{
	enum ctl_dns_result result;
	size_t size_bytes;
	ldns_pkt *query;
	uint8_t *bytes;

	assert_int_equal(ldns_pkt_query_new_frm_str(&query, name, type, LDNS_RR_CLASS_IN, LDNS_RD),
			 0);
	ldns_pkt_set_id(query, 0x1234);
	ldns_pkt_set_edns_udp_size(query, edns_bytes);
	assert_int_equal(ldns_pkt2wire(&bytes, query, &size_bytes), LDNS_STATUS_OK);
	result = send_bytes(bytes, size_bytes);
	if (result != CTL_DNS_PENDING) {
		assert_int_equal(ldns_pkt_id(reply), 0x1234);
		assert_true(ldns_pkt_rd(reply) && !ldns_pkt_ra(reply));
		assert_int_equal(ldns_pkt_edns(reply), edns_bytes != 0);
	}
	ldns_pkt_free(query);
	free(bytes);
	return result;
}

/* A section, sorted, as "OWNER TYPE DATA;"... without the owner if it is the question's. */
static void expect_section(ldns_rr_list *records, const char *wanted)
{
	const ldns_rdf *asked = ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(reply), 0));
	char *text = ctl_heap_print("%s", "");

	ldns_rr_list_sort(records);
	for (size_t i = 0; i < ldns_rr_list_rr_count(records); i++) {
		const ldns_rr *record = ldns_rr_list_rr(records, i);
		char *line = ldns_rr2str(record);
		char *type = strstr(line, "\t0\tIN\t");

		assert_non_null(type);
		*type = '\0';
		if (ldns_dname_compare(ldns_rr_owner(record), asked) != 0)
			ctl_heap_add(&text, "%s ", line);
		type += strlen("\t0\tIN\t");
		*strchr(type, '\t') = ' ';
		ctl_heap_add(&text, "%.*s;", (int)strcspn(type, "\n"), type);
		free(line);
	}
	assert_string_equal(text, wanted);
	free(text);
}

static void expect(const char *name, ldns_rr_type type, const char *answers)
{
	assert_int_equal(ask(name, type), CTL_DNS_ANSWERED);
	assert_true(ldns_pkt_aa(reply));
	expect_section(ldns_pkt_answer(reply), answers);
}

static void expect_negative(const char *name, ldns_rr_type type, ldns_pkt_rcode code)
{
	assert_int_equal(ask(name, type),
			 code == LDNS_RCODE_NXDOMAIN ? CTL_DNS_NO_NAME : CTL_DNS_NO_DATA);
	assert_int_equal(ldns_pkt_get_rcode(reply), code);
	assert_int_equal(ldns_pkt_ancount(reply), 0);
	expect_section(ldns_pkt_authority(reply),
		       "quorate. SOA quorate. hostmaster.quorate. 1 3600 600 86400 0;");
}

static void register_orders(void)
{
	rig_register(registry,
		     "{'service':'Orders','address':'10.0.0.1','port':80,'tags':['V1.2']}");
	rig_register(registry, "{'service':'Orders','address':'10.0.0.1','port':81,'weight':7}");
	rig_register(registry,
		     "{'service':'Orders','address':'10.0.0.1','port':81,'id':'twin','weight':7}");
	rig_register(registry, "{'service':'Orders','address':'fd00::2','port':82}");
	rig_register(registry,
		     "{'service':'Orders','address':'db.example','port':83,'tags':['db']}");
	rig_register(registry, "{'service':'Orders','address':'10.0.0.9','port':84,'tags':['sick'],"
			       "'check':{'kind':'tcp'}}");
}

static void register_many(const char *service, unsigned count)
{
	json_t *batch = json_array();

	for (unsigned i = 0; i < count; i++) {
		char *text = ctl_heap_print("{'service':'%s','address':'10.%u.%u.%u','port':80%s}",
					    service, i >> 16, (i >> 8) & 255, i & 255,
					    i == 0 ? ",'tags':['rare']" : "");

		ctl_json_append(batch, rig_normal(text));
		free(text);
		if (json_array_size(batch) == 200 || i + 1 == count) {
			assert_true(rig_apply(registry, CTL_RECORD_REGISTER, "user:a", batch));
			batch = json_array();
		}
	}
	json_decref(batch);
}

static void passing_instances_each_once(void **state)
{
	(void)state;
	register_orders();
	expect("oRDERS.Service.QUORATE", A, "A 10.0.0.1;");
	expect("orders.service.quorate", LDNS_RR_TYPE_ANY, "A 10.0.0.1;");
	expect("orders.service.quorate", AAAA, "AAAA fd00::2;");
	expect("_orders._tcp.service.quorate", SRV,
	       "SRV 1 1 80 0a000001.addr.quorate.;"
	       "SRV 1 1 82 fd000000000000000000000000000002.addr.quorate.;"
	       "SRV 1 1 83 db.example.;SRV 1 7 81 0a000001.addr.quorate.;");
	expect_section(ldns_pkt_additional(reply),
		       "0a000001.addr.quorate. A 10.0.0.1;"
		       "fd000000000000000000000000000002.addr.quorate. AAAA fd00::2;");
	expect("0A000001.addr.quorate", A, "A 10.0.0.1;");
	expect("fd000000000000000000000000000002.addr.quorate", AAAA, "AAAA fd00::2;");
	expect("v1.2.orders.service.quorate", SRV, "SRV 1 1 80 0a000001.addr.quorate.;");
}

static void register_host(const char *service, const char *host)
{
	char *text = ctl_heap_print("{'service':'%s','address':'%s','port':83}", service, host);

	rig_register(registry, text);
	free(text);
}

static void host_names_give_their_addresses_and_no_alias(void **state)
{
	(void)state;
	register_host("db", "a.example");
	register_host("db", "b.example");
	register_host("db", "also-a.example");
	register_host("db", "slow.example");
	register_host("db", "broken.example");
	request.may_wait = true;
	expect("db.service.quorate", A, "A 10.9.0.97;A 10.9.0.98;");
	expect("db.service.quorate", AAAA, "AAAA fd00::db;");
	expect_negative("db.service.quorate", LDNS_RR_TYPE_CNAME, LDNS_RCODE_NOERROR);
	register_host("gone", "gone.example");
	register_host("gone", "broken.example");
	expect_negative("gone.service.quorate", A, LDNS_RCODE_NOERROR);
	register_host("broken", "broken.example");
	assert_int_equal(ask("broken.service.quorate", A), CTL_DNS_FAILED);
	assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_SERVFAIL);
	register_host("slow", "slow.example");
	expect("slow.service.quorate", SRV, "SRV 1 1 83 slow.example.;");
	assert_int_equal(ask("slow.service.quorate", A), CTL_DNS_PENDING);
	assert_int_equal(reply_bytes, 0);
	request.may_wait = false;
	assert_int_equal(ask("slow.service.quorate", A), CTL_DNS_FAILED);
}

/* One to three labels of a small alphabet, so that names often end in each other. To free. */
static char *draw_name(struct qr_prng *prng)
{
	static const char *const labels[] = {"a", "B", "c", "_a", "я"};
	char *name = NULL;

	for (uint64_t left = 1 + qr_prng_below(prng, 3); left > 0; left--)
		ctl_heap_add(&name, "%s%s", labels[qr_prng_below(prng, 5)], left > 1 ? "." : "");
	return name;
}

/* @return whether the name has records. */
static bool check_ancestors(const char *prefix, const char *tag, const char *service)
{
	char *name =
		ctl_heap_print("%s%s%s%s%s.service.quorate", prefix, tag, tag[0] != '\0' ? "." : "",
			       service, prefix[0] == '_' ? "._tcp" : "");
	bool has_records = ask(name, SRV) == CTL_DNS_ANSWERED;

	for (const char *dot = name; has_records && (dot = strchr(dot, '.')) != NULL;) {
		if (ask(++dot, A) == CTL_DNS_NO_NAME)
			fail_msg("%s has records, but %s does not exist", name, dot);
	}
	free(name);
	return has_records;
}

/* RFC 8020. A resolver that minimises its queries asks for each ancestor first. */
static void every_ancestor_of_a_name_exists(void **state)
{
	int answered = 0;

	request.is_tcp = true;
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (unsigned i = 0; i < 6; i++) {
			char *service = draw_name(&prng);
			char *tag = draw_name(&prng);
			char *text = ctl_heap_print(
				"{'service':'%s','address':'10.0.0.1','port':%u,'tags':['%s']}",
				service, i + 1, tag);

			rig_register(registry, text);
			request.now += SECOND;
			answered += check_ancestors("", "", service) +
				    check_ancestors("", tag, service) +
				    check_ancestors("_", "", service) +
				    check_ancestors("_", tag, service);
			free(text);
			free(tag);
			free(service);
		}
		(void)tear_down(state);
		(void)set_up(state);
	}
	assert_true(answered > 1000);
}

static void names_without_data_and_no_names(void **state)
{
	static const char *const empty[] = {"service.quorate",
					    "_tcp.service.quorate",
					    "addr.quorate",
					    "2.orders.service.quorate",
					    "orders._tcp.service.quorate",
					    "sick.orders.service.quorate",
					    "v1.2.orders.service.quorate",
					    "0a000001.addr.quorate"};
	static const char *const absent[] = {"other.quorate",
					     "order.service.quorate",
					     "v3.orders.service.quorate",
					     "order._tcp.service.quorate",
					     "1.2.orders.service.quorate",
					     "_._tcp.service.quorate",
					     "orders\\000x.service.quorate",
					     "0a00000g.addr.quorate",
					     "0a0000.addr.quorate",
					     "x.0a000001.addr.quorate"};

	(void)state;
	register_orders();
	for (size_t i = 0; i < sizeof(empty) / sizeof(empty[0]); i++)
		expect_negative(empty[i], AAAA, LDNS_RCODE_NOERROR);
	for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++)
		expect_negative(absent[i], A, LDNS_RCODE_NXDOMAIN);
	expect_negative("orders.service.quorate", LDNS_RR_TYPE_MX, LDNS_RCODE_NOERROR);
	assert_int_equal(ask("quorate", LDNS_RR_TYPE_SOA), CTL_DNS_ANSWERED);
	expect("quorate", LDNS_RR_TYPE_NS, "NS quorate.;");
}

static void refusals(void **state)
{
	uint8_t query[] = "\1\2\0\0\0\1\0\0\0\0\0\1\7quorate\0\0\1\0\1"
			  "\0\0\x29\4\0\0\1\0\0\0"; /* EDNS of version 1; the last zero is C's */

	(void)state;
	assert_int_equal(ask("example", A), CTL_DNS_REFUSED);
	assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_REFUSED);
	assert_int_equal(reply_bytes, query_bytes);
	assert_int_equal(ask(".", LDNS_RR_TYPE_NS), CTL_DNS_REFUSED);
	assert_int_equal(ask("quorate", LDNS_RR_TYPE_AXFR), CTL_DNS_REFUSED);
	assert_int_equal(send_bytes(query, sizeof(query)), CTL_DNS_REFUSED);
	assert_int_equal(ldns_pkt_edns_extended_rcode(reply), 1);
	assert_int_equal(send_bytes(query, sizeof(query) - 12), CTL_DNS_MALFORMED);
	assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_FORMERR);
	assert_int_equal(send_bytes(query, 11), CTL_DNS_DROPPED);
	query[2] = 0x80;
	assert_int_equal(send_bytes(query, sizeof(query)), CTL_DNS_DROPPED);
	query[2] = LDNS_PACKET_UPDATE << 3;
	query[11] = 0;
	assert_int_equal(send_bytes(query, sizeof(query) - 11), CTL_DNS_REFUSED);
	assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_NOTIMPL);
	request.is_stale = true;
	assert_int_equal(ask("orders.service.quorate", A), CTL_DNS_FAILED);
	assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_SERVFAIL);
	expect("0a000001.addr.quorate", A, "A 10.0.0.1;");
}

static void other_scripts(void **state)
{
	(void)state;
	rig_register(registry,
		     "{'service':'Заказы','address':'10.0.0.1','port':1,'tags':['Größe']}");
	rig_register(registry, "{'service':'заказы','address':'10.0.0.2','port':1}");
	rig_register(registry, "{'service':'xn--80aatcn8h','address':'10.0.0.3','port':1}");
	rig_register(registry, "{'service':'my ☃','address':'10.0.0.4','port':1}");
	expect("xn--80aatcn8h.service.quorate", A, "A 10.0.0.1;");
	expect("ЗАКАЗЫ.service.quorate", A, "A 10.0.0.1;");
	expect("XN--GRE-6KA8I.xn--80aatcn8h.service.quorate", A, "A 10.0.0.1;");
	expect("_xn--80aatcn8h._tcp.service.quorate", SRV, "SRV 1 1 1 0a000001.addr.quorate.;");
	expect("My\\032☃.service.quorate", A, "A 10.0.0.4;");
}

/* IDNA maps these letters to ASCII. Only a query in another script makes the view read them. */
static void an_answer_does_not_depend_on_earlier_queries(void **state)
{
	(void)state;
	rig_register(registry, "{'service':'ｗｅｂ','address':'10.0.0.1','port':1}");
	rig_register(registry, "{'service':'web','address':'10.0.0.2','port':1}");
	expect("web.service.quorate", A, "A 10.0.0.2;");
	expect("ｗｅｂ.service.quorate", A, "A 10.0.0.1;");
	expect("web.service.quorate", A, "A 10.0.0.2;");
}

static void a_new_service_takes_no_name_over(void **state)
{
	(void)state;
	rig_register(registry, "{'service':'db','address':'10.0.0.1','port':1,'tags':['main']}");
	rig_register(registry, "{'service':'main.db','address':'10.0.0.2','port':1}");
	rig_register(registry,
		     "{'service':'shop.cart','address':'10.0.0.3','port':1,'tags':['v2']}");
	rig_register(registry, "{'service':'cart','address':'10.0.0.4','port':1,'tags':['shop']}");
	expect("main.db.service.quorate", A, "A 10.0.0.1;");
	expect("shop.cart.service.quorate", A, "A 10.0.0.3;");
	expect("v2.shop.cart.service.quorate", A, "A 10.0.0.3;");
}

static void sizes_and_truncation(void **state)
{
	(void)state;
	register_many("s", 25);
	assert_int_equal(ask("s.service.quorate", SRV), CTL_DNS_TRUNCATED);
	assert_true(ldns_pkt_tc(reply) && ldns_pkt_ancount(reply) > 0 && reply_bytes <= 512);
	edns_bytes = 4096;
	assert_int_equal(ask("s.service.quorate", SRV), CTL_DNS_ANSWERED);
	assert_true(ldns_pkt_ancount(reply) == 25 && reply_bytes <= CTL_DNS_UDP_MAX);
	assert_in_range(ldns_pkt_arcount(reply), 1, 24);
	request.is_tcp = true;
	assert_int_equal(ask("s.service.quorate", SRV), CTL_DNS_ANSWERED);
	assert_int_equal(ldns_pkt_arcount(reply), 25);
}

static void each_instance_comes_first_as_often(void **state)
{
	unsigned firsts[4] = {0};

	(void)state;
	register_many("s", 4);
	for (unsigned i = 0; i < 4000; i++) {
		assert_int_equal(ask("s.service.quorate", A), CTL_DNS_ANSWERED);
		firsts[ldns_rdf_data(
			ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(reply), 0), 0))[3]]++;
	}
	for (unsigned i = 0; i < 4; i++)
		assert_in_range(firsts[i], 880, 1120);
}

static void a_large_service_is_sampled_and_copied_seldom(void **state)
{
	(void)state;
	register_many("s", 10000);
	request.is_tcp = true;
	assert_int_equal(ask("s.service.quorate", SRV), CTL_DNS_ANSWERED);
	assert_int_equal(ldns_pkt_ancount(reply), CTL_DNS_ANSWERS_MAX);
	expect("rare.s.service.quorate", A, "A 10.0.0.0;");
	rig_register(registry, "{'service':'s','address':'10.9.9.9','port':1,'tags':['rare']}");
	request.now += SECOND / 20;
	expect("rare.s.service.quorate", A, "A 10.0.0.0;");
	request.now += SECOND / 10;
	expect("rare.s.service.quorate", A, "A 10.0.0.0;A 10.9.9.9;");
}

/* Only the function is asked: nothing is sent. */
static void a_network_gets_little_more_than_it_sent(void **state)
{
	size_t extra_bytes = 0;

	(void)state;
	register_many("s", 70);
	edns_bytes = 1232;
	for (uint32_t i = 0; i < 1000; i++) {
		request.from = qr_ip_of_v4(0xc0000200 + i % 256);
		(void)ask("s.service.quorate", A);
		extra_bytes += reply_bytes - query_bytes;
	}
	assert_in_range(extra_bytes, CTL_DNS_LIMIT_BYTES - 1232, CTL_DNS_LIMIT_BYTES);
	assert_true(ldns_pkt_tc(reply) && reply_bytes == query_bytes);
	request.is_tcp = true;
	assert_int_equal(ask("s.service.quorate", A), CTL_DNS_ANSWERED);
	request.is_tcp = false;
	request.now += SECOND / 10;
	assert_int_equal(ask("s.service.quorate", A), CTL_DNS_ANSWERED);
	assert_false(
		ctl_dns_limit_take(&zone.limit, request.from, CTL_DNS_LIMIT_BYTES, request.now));
	assert_true(ctl_dns_limit_take(&zone.limit, qr_ip_of_v4(0xc6336401), CTL_DNS_LIMIT_BYTES,
				       request.now));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(passing_instances_each_once),
		TEST(names_without_data_and_no_names),
		TEST(host_names_give_their_addresses_and_no_alias),
		TEST(every_ancestor_of_a_name_exists),
		TEST(refusals),
		TEST(other_scripts),
		TEST(an_answer_does_not_depend_on_earlier_queries),
		TEST(a_new_service_takes_no_name_over),
		TEST(sizes_and_truncation),
		TEST(each_instance_comes_first_as_often),
		TEST(a_large_service_is_sampled_and_copied_seldom),
		TEST(a_network_gets_little_more_than_it_sent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
