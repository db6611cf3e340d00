const PROTOS: &str = "../../../proto";

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed={PROTOS}");
    tonic_prost_build::configure()
        .build_server(false)
        .extern_path(".google.rpc", "::tonic_types::pb")
        .compile_protos(&["holdfast/v1/holdfast.proto"], &[PROTOS])
}
